package upstream

// A Usage counts the resources that the leases of a pool hold. It is zero while the service has no client.
type Usage struct {
	Slots      int
	Handshakes int // handshakes that await their response
	Waiting    int
	Dequeued   int // clients that have left the wait queue, and are still connecting
}

// Usage returns the present counts, which are not read at one instant.
func (p *Pool) Usage() (u Usage) {
	for _, e := range p.Endpoints() {
		_, unanswered := e.pacer.Handshakes.Status()
		u.Handshakes += unanswered
		u.Slots += e.Leases()
	}
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	u.Waiting, u.Dequeued = p.Waiting(), p.queue.connecting
	return u
}
