package record

import (
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// A Journal has the last events and refusals of this member. One that repeats within a
// second is counted, so that a storm leaves room for other news. It is safe for any
// goroutine, event loops included: it holds its lock for a moment only.
type Journal struct {
	mu       sync.Mutex
	events   record[api.Event]
	refusals record[api.Refusal]
	added    func() // called with each event, under the lock; must not wait
}

// OnEvent names a function that is called with each event from now on. It must not wait.
func (j *Journal) OnEvent(added func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.added = added
}

// A record numbers entries. Those that somebody has read do not change any more.
type record[T any] struct {
	ring[T]
	seq, read uint64
}

// same finds a recent entry that nobody has read yet and for which say is true.
func (r *record[T]) same(say func(*T) bool) *T {
	for back := uint64(0); back < min(recent, r.seq-r.read); back++ {
		if e := r.last(int(back)); say(e) {
			return e
		}
	}
	return nil
}

// since gives the entries behind number after, oldest first. A number that is higher than all here comes from
// a process that has ended: then it gives all.
func (r *record[T]) since(after uint64) []T {
	r.read = r.seq
	if after > r.seq {
		after = 0
	}
	return r.newest(r.seq - after)
}

// Add notes an event; Seq and At are filled in.
func (j *Journal) Add(e api.Event) {
	if e.At.IsZero() {
		e.At = time.Now()
	}
	e.Text = secrets.Hide(e.Text)
	j.mu.Lock()
	defer j.mu.Unlock()
	if o := j.events.same(func(o *api.Event) bool {
		return o.Kind == e.Kind && o.Text == e.Text && o.Severity == e.Severity && o.Member == e.Member && e.At.Sub(o.At) < time.Second
	}); o != nil {
		o.Count = max(o.Count, 1) + max(e.Count, 1)
		return
	}
	j.events.seq++
	e.Seq = j.events.seq
	j.events.add(e)
	if j.added != nil {
		j.added()
	}
}

// Refused notes a client that was turned away; Seq and At are filled in, and Count when
// it is 0.
func (j *Journal) Refused(r api.Refusal) {
	if r.At.IsZero() {
		r.At = time.Now()
	}
	r.Count = max(r.Count, 1)
	j.mu.Lock()
	defer j.mu.Unlock()
	if o := j.refusals.same(func(o *api.Refusal) bool {
		return o.Reason == r.Reason && o.Status == r.Status && o.Service == r.Service && o.Config == r.Config && r.At.Sub(o.At) < time.Second
	}); o != nil {
		o.Count += r.Count
		return
	}
	j.refusals.seq++
	r.Seq = j.refusals.seq
	j.refusals.add(r)
}

// Events gives those behind number after, oldest first.
func (j *Journal) Events(after uint64) []api.Event {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.events.since(after)
}

// Refusals gives those that are remembered, oldest first.
func (j *Journal) Refusals() []api.Refusal { return j.RefusedSince(0) }

// RefusedSince gives the refusals behind number after, oldest first.
func (j *Journal) RefusedSince(after uint64) []api.Refusal {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.refusals.since(after)
}

// A KeptJournal is a journal on its way through a reload. Fields may be added.
type KeptJournal struct {
	Events   []api.Event
	Refusals []api.Refusal
}

// Keep describes j.
func (j *Journal) Keep() KeptJournal {
	j.mu.Lock()
	defer j.mu.Unlock()
	return KeptJournal{j.events.newest(kept), j.refusals.newest(kept)}
}

// Continue puts the entries from before a reload in front, before j has any, with their numbers.
func (j *Journal) Continue(k *KeptJournal) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range k.Events {
		j.events.add(e)
		j.events.seq = e.Seq
	}
	for _, r := range k.Refusals {
		j.refusals.add(r)
		j.refusals.seq = r.Seq
	}
	j.events.read, j.refusals.read = j.events.seq, j.refusals.seq
}
