package resume

import (
	"container/heap"
	"math"

	"github.com/kzfast/kzfast/internal/session"
)

// A Budget is the member's account of memory for slow clients, and of connections. It is safe for any goroutine.
type Budget interface {
	// ReserveBytes adds n bytes to those of the send queues; n may be negative.
	ReserveBytes(n int)
	// QueuedBytes returns the sum, and the limit at which a connection that needs more is reset.
	QueuedBytes() (used, limit int64)
	// ReserveConns counts n clients without a connection as connections; n may be negative.
	ReserveConns(n int)
	// Overbooked reports whether those keep the member above its connection limit.
	Overbooked() bool
}

// A pressure is how much of the budget is spent. Resumption gives way before the limit, so that it never costs a
// connected client its connection.
type pressure uint8

const (
	relaxed   pressure = iota
	halfSpent          // streams keep less history
	scarce             // above three quarters, waiting sessions are evicted
	spent
)

func (r *Registry) pressure() pressure {
	switch used, limit := r.Budget.QueuedBytes(); {
	case used > limit:
		return spent
	case used > limit/4*3:
		return scarce
	case used > limit/2:
		return halfSpent
	}
	return relaxed
}

// charge sets the bytes of the budget that c holds. It reports whether they have grown.
func (c *core) charge(bytes int) (grown bool) {
	delta := bytes - int(c.charged)
	if delta == 0 {
		return false
	}
	c.charged = int32(bytes)
	c.table.registry.Budget.ReserveBytes(delta)
	c.options.Stats.KeptBytes.Add(int64(delta))
	c.table.rank(c)
	return delta > 0
}

// account charges s with bytes, and makes room for them. That may end s itself: as the longest absent session, or
// because nothing else is left to evict.
func account(s Session, bytes int) {
	c := s.common()
	if !c.charge(bytes) {
		return
	}
	c.table.shed()
	if c.charged > 0 && c.table.registry.pressure() == spent {
		evict(s)
	}
}

// shed evicts waiting sessions while memory is scarce, in the order of their ranks over all loops.
func (t *Table) shed() {
	for p := t.registry.pressure(); p >= scarce; p = t.registry.pressure() {
		if other := t.registry.tableWithOldest(); other != t {
			other.postShed()
			if p != spent { // else there is no time to wait for the other loop
				return
			}
		}
		if len(t.evictable) == 0 {
			return
		}
		evict(t.evictable[0].session)
	}
}

func (t *Table) postShed() {
	if t.oldest.Load() != noRank && t.isShedding.CompareAndSwap(false, true) {
		t.w.Loop.Post(func() {
			t.isShedding.Store(false)
			t.shed()
		})
	}
}

func (r *Registry) tableWithOldest() (oldest *Table) {
	for _, t := range *r.tables.Load() {
		if oldest == nil || t.oldest.Load() < oldest.oldest.Load() {
			oldest = t
		}
	}
	return oldest
}

func evict(s Session) {
	if c := s.common(); !c.isWaiting(lingering) {
		c.options.Stats.Evicted.Add(1)
	}
	s.discard(session.BySlowness)
}

// noRank is the rank of a table that has nothing to evict.
const noRank = math.MaxInt64

// rank orders waits for eviction: the longest first, but sessions that are over before all others, since most of their
// clients have everything.
func (w *wait) rank() int64 {
	if w.kind == lingering {
		return w.since.UnixNano() - math.MaxInt64
	}
	return w.since.UnixNano()
}

// rank makes c evictable if it waits and holds memory, and only then.
func (t *Table) rank(c *core) {
	switch w := c.wait; {
	case w == nil:
	case c.charged == 0:
		t.unrank(w)
	case w.index < 0:
		heap.Push(&t.evictable, w)
		t.oldest.Store(t.evictable[0].rank())
	}
}

func (t *Table) unrank(w *wait) {
	if w.index < 0 {
		return
	}
	if heap.Remove(&t.evictable, w.index); len(t.evictable) > 0 {
		t.oldest.Store(t.evictable[0].rank())
	} else {
		t.evictable = nil
		t.oldest.Store(noRank)
	}
}

// An evictionHeap implements [heap.Interface].
type evictionHeap []*wait

func (h evictionHeap) Len() int           { return len(h) }
func (h evictionHeap) Less(i, j int) bool { return h[i].rank() < h[j].rank() }

func (h evictionHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *evictionHeap) Push(x any) {
	w := x.(*wait)
	w.index, *h = len(*h), append(*h, w)
}

func (h *evictionHeap) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	w.index, (*h)[last], *h = -1, nil, (*h)[:last]
	return w
}
