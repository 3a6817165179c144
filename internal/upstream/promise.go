package upstream

// maxPromiseSearch bounds the waiters that [Lease.PromiseSlot] looks at.
const maxPromiseSearch = 1024

// PromiseSlot reports whether a waiting client is kept out by the maximum of the lease's endpoint, and has not been
// promised another slot. If so, the caller must release the lease soon.
func (l *Lease) PromiseSlot() bool {
	if !l.hasSlot || l.pool.Waiting() == 0 {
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
			w.isPromised = true
			return true
		}
	}
	return false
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
