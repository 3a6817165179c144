package outage

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/util/secrets"
)

// A KeptBackEnd is the snapshot of a [Stats] that an upgrade passes to the new process. It omits the number of open
// connections, which are counted again as they are restored. The field names are part of the saved state.
type KeptBackEnd struct {
	URI string

	Reached, Refused, TimedOut, NoTLS, Others uint64 // the numbers of connects, by result
	FailedProbes, Probes                      uint64 // the numbers of failed and of successful probes
	Took                                      []byte // the encoded histogram of connect times

	Error   string
	ErrorAt time.Time
	Gone    bool      // the last probe failed
	Trouble bool      // the backend has failed since it last worked
	Since   time.Time // when the outage began
	Said    bool      // the outage has been logged
	Untold  bool      // Error has yet to be logged
	Clients int       // the number of failed clients that have yet to be logged
}

// results returns pointers to the connect counters, indexed by Result.
func (k *KeptBackEnd) results() [numResults]*uint64 {
	return [...]*uint64{OK: &k.Reached, Refused: &k.Refused, Timeout: &k.TimedOut, TLS: &k.NoTLS, Other: &k.Others}
}

// Snapshot saves the statistics of the backends for an upgrade.
func Snapshot(list []*Stats) (saved []KeptBackEnd) {
	for _, b := range list {
		saved = append(saved, b.snapshot())
	}
	return saved
}

func (b *Stats) snapshot() KeptBackEnd {
	k := KeptBackEnd{URI: b.uri, FailedProbes: b.probes[0].Load(), Probes: b.probes[1].Load(), Took: b.connectTimes.Encode(), Gone: b.probeFailed.Load()}
	for i, n := range k.results() {
		*n = b.connects[i].Load()
	}
	if last := b.last.Load(); last != nil {
		k.Error, k.ErrorAt = Reason(last.err), last.at
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	k.Trouble, k.Since, k.Said = b.inOutage.Load(), b.since, b.isLogged
	k.Untold, k.Clients = b.err != nil && !errors.Is(b.err, io.EOF), b.clients
	return k
}

// Restore loads the saved statistics into the backends with the same URIs.
func Restore(list []*Stats, saved []KeptBackEnd) {
	byURI := make(map[string]*KeptBackEnd)
	for i := range slices.Backward(saved) { // iterate backward, so that the first entry wins if several have the same URI
		byURI[secrets.Hide(saved[i].URI)] = &saved[i]
	}
	for _, b := range list {
		if k := byURI[b.uri]; k != nil {
			b.restore(k)
		}
	}
}

func (b *Stats) restore(k *KeptBackEnd) {
	for i, n := range k.results() {
		b.connects[i].Add(*n)
	}
	b.probes[0].Add(k.FailedProbes)
	b.probes[1].Add(k.Probes)
	b.connectTimes.Continue(k.Took)
	if k.Error != "" {
		b.last.Store(&failure{err: errors.New(k.Error), at: k.ErrorAt})
	}
	b.probeFailed.Store(k.Gone)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.since, b.isLogged = k.Since, k.Said
	b.inOutage.Store(k.Trouble)
	if k.Untold {
		b.err, b.clients = errors.New(k.Error), k.Clients
		b.timer = time.AfterFunc(firstLogDelay, b.logFailures)
	}
}
