package upstream

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// A slots packs two counts of an endpoint's leases: the total in the low 32 bits, and those with Request.Framed in the
// high 32 bits. One atomic operation can then update both.
type slots int64

// framedShift is the bit offset in [slots] of the count of leases with Request.Framed.
const framedShift = 32

func (s slots) all() int    { return int(int32(s)) }
func (s slots) framed() int { return int(s >> framedShift) }

// slot returns the increment by which l is counted in its endpoint's packed lease counters; see [slots].
func (l *Lease) slot() int64 {
	if l.framed {
		return 1<<framedShift + 1
	}
	return 1
}

// isAtMaximum reports whether an endpoint with the connection counts s has reached the connection limit of its pool.
func (l *Lease) isAtMaximum(s slots) bool {
	return l.pool.o.Maximum > 0 && s.all() >= l.pool.o.Maximum
}

// isFull reports whether e cannot take l now, because of its limit on connections, rate, concurrent connects or
// unanswered handshakes.
func (e *Endpoint) isFull(l *Lease) bool {
	a := l.Admission()
	return e.isAtLimit(l) || a.isWindowFull(e) || a.isHeldBackBy(e)
}

// isAtLimit reports whether the endpoint is at its connection limit or its rate limit for l.
func (e *Endpoint) isAtLimit(l *Lease) bool {
	o := &l.pool.o
	if l.isAtMaximum(slots(e.leases.Load())) {
		return true
	}
	return o.Rate > 0 && e.nextLease.Load() > monotonic.Nanos(time.Now().Add(rateBurst))
}

// IsHeldByLimit reports whether a configured limit may be why the client has to wait: some healthy endpoint of the pool
// has reached its maximum number of connections, or of new clients per second.
func (a Admission) IsHeldByLimit() bool {
	l := a.lease
	return slices.ContainsFunc(l.pool.Endpoints(), func(e *Endpoint) bool { return !e.isDown() && e.isAtLimit(l) })
}

// reserve counts l against e's limits on connections, handshakes, concurrent connects and rate. It reports false if one
// of the first three has been reached since the pick.
func (e *Endpoint) reserve(l *Lease) bool {
	a := l.Admission()
	for {
		n := e.leases.Load()
		if l.isAtMaximum(slots(n)) {
			return false
		}
		if e.leases.CompareAndSwap(n, n+l.slot()) {
			break
		}
	}
	e.Backend.MarkUsed()
	if !a.reserveHandshake(e) || !a.reserveConnect(e) {
		a.cancelHandshake()
		e.leases.Add(-l.slot())
		return false
	}
	for rate := l.pool.o.Rate; rate > 0; {
		next := e.nextLease.Load()
		if e.nextLease.CompareAndSwap(next, max(next, monotonic.Now())+int64(time.Second)/int64(rate)) {
			break
		}
	}
	return true
}

// maxPromiseSearch caps how many queued clients [Lease.PromiseSlot] examines. The search must be short, because it runs
// on an event loop and holds the queue's lock.
const maxPromiseSearch = 1024

// PromiseSlot reports whether closing the connection of l would unblock a client that is queued at the endpoint's
// connection limit. If so, the caller must release the lease soon. The queued client is marked until then, so that only
// one session is evicted for it.
func (l *Lease) PromiseSlot() bool {
	if !l.hasSlot || !l.hasConn || l.pool.Waiting() == 0 {
		return false
	}
	l.pool.queue.mu.Lock()
	defer l.pool.queue.mu.Unlock()
	n := 0
	for w := range l.pool.queue.all() {
		n++
		if n > maxPromiseSearch {
			break
		}
		if !w.isPromised && w.needsSlotOf(l) {
			w.isPromised, l.retryState().promisedTo = true, w
			return true
		}
	}
	return false
}

// endPromise is called when l frees the connection slot that it has promised to a queued client. Another client may
// have taken the slot, so the queued one becomes eligible for [Lease.PromiseSlot] again.
func (l *Lease) endPromise() {
	if l.retry == nil || l.retry.promisedTo == nil {
		return
	}
	l.pool.queue.mu.Lock()
	defer l.pool.queue.mu.Unlock()
	l.retry.promisedTo.isPromised = false
	l.retry.promisedTo = nil
}

// needsSlotOf reports whether w is queued at a connection limit, and could use the slot that holder occupies.
func (w *waiter) needsSlotOf(holder *Lease) bool {
	l := &w.lease
	p, e := l.pool, holder.endpoint
	switch {
	case !l.isAtMaximum(slots(e.leases.Load())):
		return false
	case l.IsSticky():
		if c, stays := p.searchPinned(p.current(), l); stays || p.o.Policy == Hash {
			return c.best.endpoint == e
		}
	}
	return !e.isDown() && !e.Drained() && !l.retry.hasSkipped(e)
}
