package upstream

// maxPromiseSearch caps how many queued clients are examined to find one that closing a connection would unblock. The
// search runs on an event loop, under the lock of the queue.
const maxPromiseSearch = 1024

// PromiseSlot reports whether closing the connection of l would unblock a client that is queued at the endpoint's connection
// limit. If so, the caller must release the lease soon. That client is marked until then, so that only one session is
// evicted for it.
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

// endPromise is called when l frees the connection slot that it has promised to a queued client. Another client may have
// taken the slot, so the queued one becomes eligible for [Lease.PromiseSlot] again.
func (l *Lease) endPromise() {
	if l.retry == nil || l.retry.promisedTo == nil {
		return
	}
	l.pool.queue.mu.Lock()
	defer l.pool.queue.mu.Unlock()
	l.retry.promisedTo.isPromised = false
	l.retry.promisedTo = nil
}

// needsSlotOf reports whether w waits at a connection limit that the slot of holder counts against.
func (w *waiter) needsSlotOf(holder *Lease) bool {
	l := &w.lease
	p, e := l.pool, holder.endpoint
	switch {
	case !l.isAtMaximum(slots(e.leases.Load())), p.view.SeparateLimits && l.framed != holder.framed:
		return false
	case l.IsSticky():
		if c, stays := p.searchPinned(p.current(), l); stays || p.o.Policy == Hash {
			return c.best.endpoint == e
		}
	}
	return !e.isDown() && !e.Drained() && !l.retry.hasSkipped(e)
}
