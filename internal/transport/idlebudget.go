package transport

import (
	"math"
	"sync/atomic"
	"time"
)

// An [IdleBudget] enforces a shared limit on the idle connections of several event loops, and evicts the least recently
// used.
//
// Each loop has its own list, so adding and removing a connection takes constant time, and under steady load writes no
// memory that another loop writes. Adding never fails: when the budget is exceeded, the loop with the oldest connection
// evicts it in its next iteration.

// IdleClosesPerTurn is the most connections closed in one loop iteration, which bounds the delay for the loop's
// clients.
const IdleClosesPerTurn = 256

// epoch is the origin of the timestamps, which follow the monotonic clock.
var epoch = time.Now()

// An IdleConn is a connection that can be closed while it is idle.
type IdleConn interface {
	// Evict closes the connection and removes its entries. It is called on the connection's loop.
	Evict()
}

// An IdleEntry links a connection into one [IdleBudget]. The zero value is in no budget.
type IdleEntry struct {
	conn         IdleConn
	list         *list
	older, newer *IdleEntry
	since        int64
}

// A list holds the idle connections of one event loop, ordered by age. Other goroutines may read only its atomic
// fields.
type list struct {
	ring   IdleEntry // ring.newer is the oldest entry, and ring.older the newest
	peak   int64     // the greatest length since a connection was last discarded
	budget *IdleBudget

	length atomic.Int64
	oldest atomic.Int64 // the timestamp of the oldest entry, if there is one
	_      [64]byte     // padding that prevents false sharing between loops
}

// An IdleBudget is a limit on the idle connections of all loops.
type IdleBudget struct {
	lists []list
	post  func(loop int, task func()) bool
	limit func(idle int) int

	peaks    atomic.Int64 // the sum of all lists' peaks: an upper bound of Len that rarely changes
	evicting atomic.Bool  // an eviction task has been posted
}

// NewIdleBudget returns an empty budget. post runs a task on a loop. limit returns how many connections may be idle,
// given how many are, and must not grow faster than that number. Both must be safe for any goroutine.
func NewIdleBudget(loops int, post func(loop int, task func()) bool, limit func(idle int) int) *IdleBudget {
	b := &IdleBudget{lists: make([]list, loops), post: post, limit: limit}
	for i := range b.lists {
		l := &b.lists[i]
		l.budget, l.ring.older, l.ring.newer = b, &l.ring, &l.ring
	}
	return b
}

// Add counts c as idle from now on. It must be called on the loop with that index.
func (b *IdleBudget) Add(loop int, e *IdleEntry, c IdleConn, now time.Time) {
	l := &b.lists[loop]
	*e = IdleEntry{conn: c, list: l, older: l.ring.older, newer: &l.ring, since: int64(now.Sub(epoch))}
	e.older.newer, l.ring.older = e, e
	if e.older == &l.ring {
		l.oldest.Store(e.since)
	}
	if n := l.length.Add(1); n > l.peak {
		l.setPeak(n)
	}
}

// Remove takes e out of its budget, if it is in one. Use it for a connection that will become idle again, and Discard
// for one that closes. It must be called on the connection's loop.
func (e *IdleEntry) Remove() {
	l := e.list
	if l == nil {
		return
	}
	e.older.newer, e.newer.older = e.newer, e.older
	if l.length.Add(-1) > 0 && e.older == &l.ring {
		l.oldest.Store(e.newer.since)
	}
	*e = IdleEntry{}
}

// Discard is like Remove, for a connection that is being closed.
func (e *IdleEntry) Discard() {
	if l := e.list; l != nil {
		e.Remove()
		l.setPeak(l.length.Load())
	}
}

func (l *list) setPeak(n int64) {
	l.budget.peaks.Add(n - l.peak)
	l.peak = n
}

// Len returns the number of idle connections. Safe for any goroutine.
func (b *IdleBudget) Len() (n int) {
	for i := range b.lists {
		n += int(b.lists[i].length.Load())
	}
	return n
}

// excess returns the number of idle connections above the limit, or at most 0 if there are none. While the total is far
// below the limit, it avoids reading the counters of each loop.
func (b *IdleBudget) excess() int {
	if bound := int(b.peaks.Load()); bound == 0 || bound <= b.limit(bound) {
		return 0
	}
	n := b.Len()
	return n - max(b.limit(n), 0)
}

// Enforce starts to evict connections if there are too many. Safe for any goroutine.
func (b *IdleBudget) Enforce() {
	if b.evicting.Load() || b.excess() <= 0 || b.evicting.Swap(true) {
		return
	}
	loop, _ := b.oldestExcept(-1)
	b.post(loop, func() { b.evict(loop) })
}

// evict closes the oldest idle connections of a loop while the budget is exceeded. It stops when another loop has an
// older connection.
func (b *IdleBudget) evict(loop int) {
	defer b.post(loop, func() { // recheck in the next turn, once the descriptors that the limit may count are closed
		b.evicting.Store(false)
		b.Enforce()
	})
	ring := &b.lists[loop].ring
	_, elsewhere := b.oldestExcept(loop)
	for n := min(b.excess(), IdleClosesPerTurn); n > 0 && ring.newer != ring && ring.newer.since <= elsewhere; n-- {
		ring.newer.conn.Evict()
	}
}

// oldestExcept returns the loop and the timestamp of the oldest connection that is not on the loop skip.
func (b *IdleBudget) oldestExcept(skip int) (loop int, since int64) {
	since = math.MaxInt64
	for i := range b.lists {
		l := &b.lists[i]
		if oldest := l.oldest.Load(); i != skip && l.length.Load() > 0 && oldest < since {
			loop, since = i, oldest
		}
	}
	return loop, since
}
