package upstream

// maxPromiseSearch bounds the waiters that [Lease.PromiseSlot] looks at.
const maxPromiseSearch = 1024

// PromiseSlot reports whether a waiting client is kept out by the maximum of the lease's endpoint, and has not been
// promised another slot. If so, the caller must release the lease soon. The promise lasts until then.
func (l *Lease) PromiseSlot() bool {
	if !l.hasSlot || !l.hasConn || l.pool.Waiting() == 0 {
		return false
	}
	l.pool.queue.mu.Lock()
	defer l.pool.queue.mu.Unlock()
	n := 0
	for w := range l.pool.queue.all() {
		if n++; n > maxPromiseSearch {
			break
		}
		if !w.isPromised && w.lease.needsSlotOf(l) {
			w.isPromised, l.retryState().promisedTo = true, w
			return true
		}
	}
	return false
}

// endPromise follows the release of the slot. The queue may have given that to another client, and the waiter then needs
// a new promise.
func (l *Lease) endPromise() {
	if l.retry == nil || l.retry.promisedTo == nil {
		return
	}
	l.pool.queue.mu.Lock()
	defer l.pool.queue.mu.Unlock()
	l.retry.promisedTo.isPromised = false
	l.retry.promisedTo = nil
}

func (l *Lease) needsSlotOf(holder *Lease) bool {
	p, e := l.pool, holder.endpoint
	switch {
	case !l.isAtMaximum(slots(e.leases.Load())), p.view.SeparateLimits && l.framed != holder.framed:
		return false
	case p.o.Policy == Hash && !l.newSession:
		c := choice{pool: p, from: p.current(), lease: *l, policy: Hash}
		c.search()
		return c.best.endpoint == e
	}
	return !e.down.Load() && !e.Drained() && !l.retry.hasSkipped(e)
}
