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

// A Result classifies the outcome of a connection attempt.
type Result uint8

// The outcomes of a connection attempt.
const (
	OK Result = iota
	Refused
	Timeout
	TLS
	Other
	numResults
)

// String returns the name of the result in metrics.
func (r Result) String() string { return [...]string{"ok", "refused", "timeout", "tls", "other"}[r] }

// Summary is a copy of a backend's statistics at one moment.
type Summary struct {
	URI          string
	Up           bool // the backend has not failed since it last worked
	Connections  int64
	Connects     [numResults]uint64
	Probes       [2]uint64 // the numbers of failed and of successful probes
	Error        string    // the last error, or ""
	ErrorAt      time.Time
	Reproducible bool // Error is not specific to one client, so a probe would get it too
}

// counts holds the counters behind [Stats.Summary]. Any goroutine may update them without a lock.
type counts struct {
	open         atomic.Int64
	connects     [numResults]atomic.Uint64
	probes       [2]atomic.Uint64
	probeFailed  atomic.Bool // the last probe failed
	last         atomic.Pointer[failure]
	connectTimes latency.Histogram

	worked, timed striped.Counter[uint64] // successes and measured waits; striped, because every response updates them
	failed, lost  atomic.Uint64           // failures and broken connections
	late, errors  atomic.Uint64           // slow responses and 5xx responses
	abandoned     atomic.Uint64
}

type failure struct {
	err error
	at  time.Time

	described    sync.Once // fills in the fields below on first use, to keep that work off the event loops
	reason       string
	reproducible bool
}

// describe returns the failure's message for operators, its time, and whether a probe would fail the same way. The
// result is cached, because status reports and alarms ask several times a second.
func (f *failure) describe() (reason string, at time.Time, reproducible bool) {
	f.described.Do(func() { f.reason, f.reproducible = Reason(f.err), isReproducible(f.err) })
	return f.reason, f.at, f.reproducible
}

// Connected counts a new connection, which took elapsed to establish. Call Ended when it closes.
func (b *Stats) Connected(elapsed time.Duration) {
	b.open.Add(1)
	b.connectTimes.Add(elapsed)
	b.connects[OK].Add(1)
	b.RecordSuccess()
}

// Opened counts an open connection without counting a connect, as for one inherited in a binary upgrade. Call Ended
// when it closes.
func (b *Stats) Opened() { b.open.Add(1) }

// Ended counts a connection as closed.
func (b *Stats) Ended() { b.open.Add(-1) }

// Lost records that an established connection has broken, and how many clients were disconnected as a result.
func (b *Stats) Lost(err error, clients int) {
	b.CountLost()
	b.Failed(err, clients)
}

// CountLost counts a broken connection. The caller reports its error with [Stats.Record].
func (b *Stats) CountLost() { b.lost.Add(1) }

// RecordNoResponse records a request that failed with err before any response.
func (b *Stats) RecordNoResponse(err error) {
	if dial := (*net.OpError)(nil); errors.As(err, &dial) && dial.Op == "dial" {
		b.Failed(err, 1)
		return
	}
	b.Lost(err, 1)
}

// LateTime is the latency at or above which a response or a connect counts as slow. It must be a bucket boundary of the
// latency histograms.
const LateTime = 2500 * time.Millisecond

// RecordResponse records an HTTP response with its status and latency.
func (b *Stats) RecordResponse(status int, elapsed time.Duration) {
	b.RecordSuccess()
	b.timed.Add(1)
	if elapsed >= LateTime {
		b.late.Add(1)
	}
	if status >= http.StatusInternalServerError {
		b.errors.Add(1)
	}
}

// CountServerError counts a handshake that was rejected with a status of 500 or above.
func (b *Stats) CountServerError() { b.errors.Add(1) }

// CountAbandoned counts a client that has waited for [LateTime] or longer, and has left without a response.
func (b *Stats) CountAbandoned() { b.abandoned.Add(1) }

// Totals returns the cumulative counts of successes, failures and slow waits, from which the backend's [Condition] is
// derived. The waits are those for responses if http is set, and otherwise those for connects.
func (b *Stats) Totals(http bool) Totals {
	n := Totals{Probes: [2]uint64{b.probes[0].Load(), b.probes[1].Load()}, Errors: b.errors.Load()}
	n.Worked, n.Failed, n.Lost = b.OutcomeCounts()
	if http {
		n.Abandoned = b.abandoned.Load()
		n.Timed, n.Late = b.timed.Load()+n.Abandoned, b.late.Load()+n.Abandoned
		return n
	}
	counts, _ := b.connectTimes.Snapshot()
	for i, count := range counts {
		n.Timed += count
		if i > 0 && latency.Bounds[i-1] >= LateTime {
			n.Late += count
		}
	}
	return n
}

// Refused records a failed connect. It counts no client as failed, since another backend may still serve it.
func (b *Stats) Refused(err error) {
	b.CountRefused(err)
	b.Failed(err, 0)
}

// CountRefused counts a failed connect. The caller reports its error with [Stats.Record].
func (b *Stats) CountRefused(err error) { b.connects[ResultOf(err)].Add(1) }

// Probed records the result of a health probe.
func (b *Stats) Probed(err error) {
	b.MarkUsed()
	b.probeFailed.Store(err != nil)
	if err != nil {
		b.probes[0].Add(1)
		b.last.Store(&failure{err: err, at: time.Now()})
		return
	}
	b.probes[1].Add(1)
}

// MarkUsed records an event that may change the condition of the backend. Successes, failures and probes call it.
func (b *Stats) MarkUsed() {
	if b.parent != nil {
		b = b.parent
	}
	if !b.isUsed.Load() { // Only the first event writes, so the loops do not contend.
		b.isUsed.Store(true)
	}
}

// TakeUsed reports whether MarkUsed was called for the backend or one of its addresses since the previous call.
func (b *Stats) TakeUsed() bool { return b.isUsed.Load() && b.isUsed.Swap(false) }

// Up reports whether the backend has not failed since it last worked.
func (b *Stats) Up() bool { return !b.inOutage.Load() && !b.probeFailed.Load() }

// Summary returns a copy of the backend's connection and probe counters, with its last error.
func (b *Stats) Summary() Summary {
	f := Summary{URI: b.uri, Up: b.Up(), Connections: b.open.Load()}
	for i := range f.Connects {
		f.Connects[i] = b.connects[i].Load()
	}
	for i := range f.Probes {
		f.Probes[i] = b.probes[i].Load()
	}
	if last := b.last.Load(); last != nil {
		f.Error, f.ErrorAt, f.Reproducible = last.describe()
	}
	return f
}

// OutcomeCounts returns the numbers of successes, of failures, and of connections that broke after counting as a
// success. A binary upgrade resets the counts.
func (b *Stats) OutcomeCounts() (worked, failed, lost uint64) {
	return b.worked.Load(), b.failed.Load(), b.lost.Load()
}

// ConnectTimes returns the histogram of connect times: the counts of its buckets, and the total time in seconds.
func (b *Stats) ConnectTimes() (counts []uint64, sum float64) { return b.connectTimes.Read() }

// ResultOf classifies the error of a connect as refused, timeout, TLS or other. A nil error is OK.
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
