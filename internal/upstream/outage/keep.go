package outage

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/util/secrets"
)

// A KeptBackEnd is a [BackEnd] on its way into the new process. Its
// connections count themselves there.
type KeptBackEnd struct {
	URI string

	Reached, Refused, TimedOut, NoTLS, Others uint64 // connects by their results
	FailedProbes, Probes                      uint64 // those that failed, and the others
	Took                                      []byte // as delay.Histogram.Keep has it

	Error   string
	ErrorAt time.Time
	Gone    bool      // the last probe failed
	Trouble bool      // it has failed since it last worked
	Since   time.Time // begin of the trouble
	Said    bool      // the operator knows of it
	Untold  bool      // the operator has yet to hear of Error,
	Clients int       // and that it was the end for so many
}

// results are the places of the counts of connects, by Result.
func (k *KeptBackEnd) results() [numResults]*uint64 {
	return [...]*uint64{OK: &k.Reached, Refused: &k.Refused, Timeout: &k.TimedOut, TLS: &k.NoTLS, Other: &k.Others}
}

// Snapshot describes all of list.
func Snapshot(list []*BackEnd) (kept []KeptBackEnd) {
	for _, b := range list {
		kept = append(kept, b.keep())
	}
	return kept
}

func (b *BackEnd) keep() KeptBackEnd {
	k := KeptBackEnd{URI: b.uri, FailedProbes: b.probes[0].Load(), Probes: b.probes[1].Load(), Took: b.took.Keep(), Gone: b.gone.Load()}
	for i, n := range k.results() {
		*n = b.connects[i].Load()
	}
	if last := b.last.Load(); last != nil {
		k.Error, k.ErrorAt = Reason(last.err), last.at
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	k.Trouble, k.Since, k.Said = b.trouble.Load(), b.since, b.said
	k.Untold, k.Clients = b.err != nil && !errors.Is(b.err, io.EOF), b.clients
	return k
}

// Restore has each of list go on with what is known of its URI.
func Restore(list []*BackEnd, kept []KeptBackEnd) {
	byURI := make(map[string]*KeptBackEnd)
	for i := range slices.Backward(kept) { // the first wins
		byURI[secrets.Hide(kept[i].URI)] = &kept[i]
	}
	for _, b := range list {
		if k := byURI[b.uri]; k != nil {
			b.goOn(k)
		}
	}
}

func (b *BackEnd) goOn(k *KeptBackEnd) {
	for i, n := range k.results() {
		b.connects[i].Add(*n)
	}
	b.probes[0].Add(k.FailedProbes)
	b.probes[1].Add(k.Probes)
	b.took.Continue(k.Took)
	if k.Error != "" {
		b.last.Store(&failure{err: errors.New(k.Error), at: k.ErrorAt})
	}
	b.gone.Store(k.Gone)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.since, b.said = k.Since, k.Said
	b.trouble.Store(k.Trouble)
	if k.Untold {
		b.err, b.clients = errors.New(k.Error), k.Clients
		b.timer = time.AfterFunc(gather, b.say)
	}
}
