package outage

import (
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/util/latency"
	"github.com/kzfast/kzfast/internal/util/striped"
)

// A Result is how a try to connect a back end ended.
type Result uint8

// The results.
const (
	OK Result = iota
	Refused
	Timeout
	TLS
	Other
	numResults
)

// String is the name of a result in metrics.
func (r Result) String() string { return [...]string{"ok", "refused", "timeout", "tls", "other"}[r] }

// Figures are what is known of a back end.
type Figures struct {
	URI         string
	Up          bool // it has not failed since it last worked
	Connections int64
	Connects    [numResults]uint64
	Probes      [2]uint64 // that failed, that succeeded
	Error       string    // the last, with its time; "" for none
	ErrorAt     time.Time
	Shows       bool // whoever connects now would meet it too, if it is still there
}

// counts are what [BackEnd.Figures] tells, counted on any goroutine without a lock.
type counts struct {
	open     atomic.Int64
	connects [numResults]atomic.Uint64
	probes   [2]atomic.Uint64
	gone     atomic.Bool // the last probe failed
	last     atomic.Pointer[failure]
	took     latency.Histogram

	worked, timed striped.Counter[uint64] // with every response; see Trials and Spell
	failed, lost  atomic.Uint64           // see Trials
	late, errors  atomic.Uint64           // see Spell
	abandoned     atomic.Uint64
}

type failure struct {
	err error
	at  time.Time

	described sync.Once // not by the loop that records it
	reason    string
	shows     bool
}

// describe examines the error only once: status and alarms ask several times a second for each backend.
func (f *failure) describe() (reason string, at time.Time, reproducible bool) {
	f.described.Do(func() { f.reason, f.shows = Reason(f.err), shows(f.err) })
	return f.reason, f.at, f.shows
}

// Connected says that a connection stands which took so long to make. Ended follows.
func (b *BackEnd) Connected(took time.Duration) {
	b.open.Add(1)
	b.took.Add(took)
	b.connects[OK].Add(1)
	b.Works()
}

// Opened counts a connection that was made elsewhere: by the previous process, or for another service. Ended follows.
func (b *BackEnd) Opened() { b.open.Add(1) }

// Ended says that a connection has ended.
func (b *BackEnd) Ended() { b.open.Add(-1) }

// Lost says that a connection which stood has broken, or was ended without a word, and for how many
// clients that was the end.
func (b *BackEnd) Lost(err error, clients int) {
	b.CountLost()
	b.Failed(err, clients)
}

// CountLost counts a connection that has broken. [BackEnd.Record] follows.
func (b *BackEnd) CountLost() { b.lost.Add(1) }

// Unanswered says that a request got no answer.
func (b *BackEnd) Unanswered(err error) {
	if dial := (*net.OpError)(nil); errors.As(err, &dial) && dial.Op == "dial" {
		b.Failed(err, 1)
		return
	}
	b.Lost(err, 1)
}

// LateTime is how long clients wait before a back end is slow; a bound of the histograms.
const LateTime = 2500 * time.Millisecond

// Answered says that a request got an answer, with a status of HTTP, and how long that took.
func (b *BackEnd) Answered(status int, took time.Duration) {
	b.Works()
	b.timed.Add(1)
	if took >= LateTime {
		b.late.Add(1)
	}
	if status >= http.StatusInternalServerError {
		b.errors.Add(1)
	}
}

// CountServerError counts a handshake that was rejected with a status of 500 or above.
func (b *BackEnd) CountServerError() { b.errors.Add(1) }

// CountAbandoned counts a client that has waited for [LateTime] or longer, and has left without a response.
func (b *BackEnd) CountAbandoned() { b.abandoned.Add(1) }

// Totals gives what has been counted for a [Course]. Waits are those for responses if http is set, else for connects.
func (b *BackEnd) Totals(http bool) Totals {
	n := Totals{Probes: [2]uint64{b.probes[0].Load(), b.probes[1].Load()}, Errors: b.errors.Load()}
	n.Worked, n.Failed, n.Lost = b.Trials()
	if http {
		n.Abandoned = b.abandoned.Load()
		n.Timed, n.Late = b.timed.Load()+n.Abandoned, b.late.Load()+n.Abandoned
		return n
	}
	counts, _ := b.took.Snapshot()
	for i, count := range counts {
		n.Timed += count
		if i > 0 && latency.Bounds[i-1] >= LateTime {
			n.Late += count
		}
	}
	return n
}

// Refused says that a connect failed; clients are counted by Failed.
func (b *BackEnd) Refused(err error) {
	b.CountRefused(err)
	b.Failed(err, 0)
}

// CountRefused counts a failed connect. [BackEnd.Record] follows.
func (b *BackEnd) CountRefused(err error) { b.connects[ResultOf(err)].Add(1) }

// Probed says how a probe ended.
func (b *BackEnd) Probed(err error) {
	b.gone.Store(err != nil)
	if err != nil {
		b.probes[0].Add(1)
		b.last.Store(&failure{err: err, at: time.Now()})
		return
	}
	b.probes[1].Add(1)
}

// Up reports whether the back end has not failed since it last worked.
func (b *BackEnd) Up() bool { return !b.trouble.Load() && !b.gone.Load() }

// Figures tells what has been counted.
func (b *BackEnd) Figures() Figures {
	f := Figures{URI: b.uri, Up: b.Up(), Connections: b.open.Load()}
	for i := range f.Connects {
		f.Connects[i] = b.connects[i].Load()
	}
	for i := range f.Probes {
		f.Probes[i] = b.probes[i].Load()
	}
	if last := b.last.Load(); last != nil {
		f.Error, f.ErrorAt, f.Shows = last.describe()
	}
	return f
}

// Trials counts how often the back end did what it should, and how often it failed. Of those that worked,
// so many were lost after all. They begin anew with the process.
func (b *BackEnd) Trials() (worked, failed, lost uint64) {
	return b.worked.Load(), b.failed.Load(), b.lost.Load()
}

// Took is how long connects took, as [latency.Histogram.Read].
func (b *BackEnd) Took() (counts []uint64, sum float64) { return b.took.Read() }

// ResultOf tells which kind of failure err is.
func ResultOf(err error) Result {
	var slow net.Error
	switch {
	case err == nil:
		return OK
	case errors.Is(err, syscall.ECONNREFUSED):
		return Refused
	case errors.As(err, &slow) && slow.Timeout():
		return Timeout
	case errors.Is(err, ErrNoHandshake), tlsReason(err) != "":
		return TLS
	}
	return Other
}
