package resume

import (
	"container/heap"
	"math"

	"github.com/kzfast/kzfast/internal/session"
)

// A Budget accounts for the member's send queue memory and its connection count. It is safe for any goroutine.
type Budget interface {
	// ReserveBytes adds n to the total size of the send queues; n may be negative.
	ReserveBytes(n int)
	// QueuedBytes returns the total size of the send queues, and its limit. Above the limit, a connection that needs
	// more memory is reset.
	QueuedBytes() (used, limit int64)
	// ReserveConns adds n to the connection count, for sessions whose clients are disconnected but may resume. n may be
	// negative.
	ReserveConns(n int)
	// Overbooked reports whether sessions of disconnected clients keep the gateway above its connection limit.
	Overbooked() bool
}

// A pressure says how much of the memory budget is in use. Resumable sessions free memory before the limit is reached,
// so that they never cause a connected client to be reset.
type pressure uint8

const (
	relaxed   pressure = iota
	halfSpent          // more than half is in use, so streams keep less history
	scarce             // more than three quarters is in use, so sessions that wait for a client are evicted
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

// charge sets the number of bytes that the session c is charged to the memory budget. It reports whether that number
// has grown.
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

// account sets the memory charged to s to the given number of bytes, and evicts waiting sessions if memory is scarce.
// That may end s itself, if its client has been disconnected longest or nothing else is left to evict.
func account(s Session, bytes int) {
	c := s.common()
	if !c.charge(bytes) {
		return
	}
	c.table.evictWhileScarce()
	if c.charged > 0 && c.table.registry.pressure() == spent {
		evict(s)
	}
}

// evictWhileScarce evicts sessions that are waiting for their clients until memory is no longer scarce. All loops evict
// in one common order; see [wait.rank].
func (t *Table) evictWhileScarce() {
	for p := t.registry.pressure(); p >= scarce; p = t.registry.pressure() {
		if other := t.registry.tableWithOldest(); other != t {
			other.postShed()
			if p != spent { // leave it to the other loop, unless the limit is already exceeded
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
			t.evictWhileScarce()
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

// rank returns the eviction order of w; the lowest rank is evicted first. Sessions that have ended come first, since
// most of their clients have received everything. Within each group, the longest wait comes first.
func (w *wait) rank() int64 {
	if w.kind == lingering {
		return w.since.UnixNano() - math.MaxInt64
	}
	return w.since.UnixNano()
}

// rank updates the eviction heap so that it contains c exactly if c is waiting and holds memory.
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

// An evictionHeap orders waiting sessions by rank. It implements [heap.Interface].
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
