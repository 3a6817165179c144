//go:build linux

package backends

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// numQueued is the number of clients that checkQueue sends beyond the maximum.
const numQueued = 4

// A heldClient has reached a backend, which responds only once it is released. Until then it needs a slot of its own.
type heldClient struct {
	*client
	backend  *backend
	released chan struct{}
}

func (b *backend) hold(c *client) {
	h := &heldClient{client: c, backend: b, released: make(chan struct{})}
	b.checkChoice()
	b.noteTurn(time.Now())
	b.held = append(b.held, h)
	<-h.released
}

// load returns the number of clients that b holds.
func (b *backend) load() (n int) {
	for _, h := range b.held {
		if h.backend == b {
			n++
		}
	}
	return n
}

// A complement is as many clients as the limits allow. They come one by one, from one address.
type complement struct {
	*trial
	random   *rand.Rand
	size     int
	interval time.Duration
	holds    bool          // the backends hold its next clients
	returns  bool          // its next clients are the returning users of the traffic
	stay     time.Duration // for how long its next WebSockets and TCP clients stay connected
	running  sync.WaitGroup
}

// checkPool checks the limits and the policy after the traffic, when all backends are idle and have long been healthy.
func (r *trial) checkPool() {
	c := &complement{trial: r, random: rand.New(rand.NewPCG(r.Seed, 1)), holds: true}
	c.size, c.interval = r.complementSize()
	for range c.size {
		c.send(r.chooseProtocol(c.random))
	}
	switch {
	case len(r.held) < c.size:
		r.w.Failf("capacity-lost", "after the traffic, only %d of %d new clients reach the idle backends at once", len(r.held), c.size)
	case r.Is("limit", "maximum"):
		c.upgradeWhileFull()
		c.checkQueue()
		c.checkUndrain()
	case r.Is("replicas", "least-connections"):
		c.refill(r.backends[1])
	}
	for len(r.held) > 0 {
		c.release(r.held[0])
	}
	c.running.Wait()
	c.checkOutage()
	for _, res := range r.results[len(r.plan.clients):] {
		if res.err != nil {
			r.w.Failf("capacity-lost", "after the traffic, a new client fails at idle backends: %v", res.err)
			return
		}
	}
	c.checkDeploy()
}

// send starts a client, and gives it the time to reach a backend.
func (c *complement) send(p protocol) *client {
	next := c.newClient(c.random, len(c.clients))
	next.protocol, next.host, next.pause = p, 0, c.stay
	next.isHeld = c.holds
	if next.returns = c.returns; c.returns {
		next.host = next.id % numHosts
	}
	next.redirect = false // a second request would count against the rate
	c.clients, c.results = append(c.clients, next), append(c.results, result{})
	c.startClient(&c.running, next)
	time.Sleep(c.interval)
	return next
}

// release lets a backend respond, and gives the client the time to leave.
func (c *complement) release(h *heldClient) {
	c.held = slices.DeleteFunc(c.held, func(other *heldClient) bool { return other == h })
	close(h.released)
	time.Sleep(promptDelay)
}

// upgradeWhileFull repeats the scenario's upgrade, after which the held clients must still count against the maximum. It
// leaves out WebSockets, whose unanswered handshakes the new process would send again.
func (c *complement) upgradeWhileFull() {
	if c.Is("event", "upgrade") && c.Is("client", "get", "post", "tcp") {
		c.checkAccepted(c.gateway.Upgrade())
	}
}

// checkQueue checks that clients beyond the maximum get the slots that become free, "in order of arrival" (backend-selection.md).
func (c *complement) checkQueue() {
	kind := c.chooseProtocol(c.random) // different kinds take turns
	queued := make([]*client, numQueued)
	for i := range queued {
		queued[i] = c.send(kind)
	}
	for _, want := range queued {
		c.release(c.held[0])
		if got := c.held[len(c.held)-1]; got.client != want {
			c.w.Failf("queue-order", "a slot has become free for client %d, but the latest to reach a backend is client %d", want.id, got.id)
			return
		}
	}
}

// refill replaces the clients of b. Only with uneven loads can checkChoice tell least-connections from round-robin.
func (c *complement) refill(b *backend) {
	for _, h := range slices.Clone(c.held) {
		if h.backend == b {
			c.release(h)
		}
	}
	for range c.size - len(c.held) {
		c.send(c.chooseProtocol(c.random))
	}
}

// complementSize returns the number of clients, and an interval that the rate limit and a short listen queue allow.
func (p *plan) complementSize() (int, time.Duration) {
	const interval = promptDelay
	replicas := p.activeReplicas()
	if p.Is("replicas", "hash") { // all want the same one
		replicas = 1
	}
	switch p.Get("limit") {
	case "maximum":
		if p.Is("replicas", "in-order") { // the standbys take those for which the primary has no slot
			replicas = p.replicas()
		}
		return replicas * p.maximum(), interval
	case "handshakes":
		return replicas * p.handshakes(), interval
	case "rate":
		return 8, time.Second / time.Duration(p.rate())
	}
	return 8, interval
}
