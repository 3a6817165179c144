//go:build linux

package backends

import (
	"math/rand/v2"
	"sync"
	"time"
)

// A complement is as many clients as the limits allow. The backends hold them all, so that each needs a slot of its own.
type complement struct {
	held    int
	release chan struct{}
}

func (c *complement) hold() {
	c.held++
	<-c.release
}

// checkCapacity checks that the traffic has left no slot taken: each client of a full complement reaches a backend before
// the next one arrives.
func (r *trial) checkCapacity() {
	size, interval := r.complementSize()
	r.complement = &complement{release: make(chan struct{})}
	random := rand.New(rand.NewPCG(r.Seed, 1))
	var all sync.WaitGroup
	for range size {
		c := r.newClient(random, len(r.clients))
		c.redirect = false // a second request would count against the rate
		r.clients, r.results = append(r.clients, c), append(r.results, result{})
		r.startClient(&all, c)
		time.Sleep(interval)
	}
	if r.complement.held < size {
		r.w.Failf("capacity-lost", "after the traffic, only %d of %d new clients reach the idle backends at once", r.complement.held, size)
	}
	close(r.complement.release)
	all.Wait()
	for _, res := range r.results[len(r.plan.clients):] {
		if res.err != nil {
			r.w.Failf("capacity-lost", "after the traffic, a new client fails at idle backends: %v", res.err)
			return
		}
	}
}

// complementSize returns the number of clients, and an interval that the rate limit and a short listen queue allow.
func (p *plan) complementSize() (int, time.Duration) {
	const interval = 20 * time.Millisecond
	replicas := p.activeReplicas()
	if p.Is("replicas", "hash") { // all may want the same one
		replicas = 1
	}
	switch p.Get("limit") {
	case "maximum":
		return replicas * p.maximum(), interval
	case "handshakes":
		return replicas * p.handshakes(), interval
	case "rate":
		return 8, time.Second / time.Duration(p.rate())
	}
	return 8, interval
}
