package upstream

// HandOver moves the clients that wait for p to the queue of next, its pool in the new generation. Later waiters
// are forwarded too. All keep their order and their deadlines. Their leases then belong to next: see [Lease.Owner].
func (p *Pool) HandOver(next *Pool) {
	from, to := &p.queue, &next.queue
	from.mu.Lock()
	to.mu.Lock()
	from.successor = to
	for from.waiters.Len() > 0 {
		w := from.waiters.Front().Value.(*waiter)
		from.remove(w)
		to.insert(w)
	}
	to.mu.Unlock()
	from.mu.Unlock()
	next.health.changed()
}

// Owner returns Options.Owner of the lease's pool. It can change while the lease waits.
func (l *Lease) Owner() any { return l.pool.o.Owner }

// lockCurrent locks and returns the queue that has the waiters of q: q itself, or its latest successor.
func (q *waitQueue) lockCurrent() *waitQueue {
	q.mu.Lock()
	for q.successor != nil {
		next := q.successor
		q.mu.Unlock()
		q = next
		q.mu.Lock()
	}
	return q
}

// moveTo makes the lease of w one of p. Endpoints that have rejected the client stay ruled out.
func (w *waiter) moveTo(p *Pool) {
	if w.lease.pool == p {
		return
	}
	w.lease.pool = p
	for i, e := range w.lease.retry.skipped {
		w.lease.retry.skipped[i] = p.Lookup(e.Backend.URI, e.Addr)
	}
}
