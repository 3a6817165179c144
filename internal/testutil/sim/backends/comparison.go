//go:build linux

package backends

import "time"

// Beside its control, a run may have spareFailures and a mean wait of spareWait more, on top of its tolerance.
const spareFailures, spareWait = 2, 50 * time.Millisecond

// A score sums up the clients without a quirk.
type score struct {
	clients, failed int
	diverted        int           // see result.isDiverted
	compared        int           // clients that both runs have served
	waited          time.Duration // by those, in all
}

func (s *score) add(r result) {
	if s.clients++; r.err != nil {
		s.failed++
	}
	if r.isDiverted {
		s.diverted++
	}
}

func (s *score) meanWait() time.Duration {
	return (s.waited / time.Duration(max(s.compared, 1))).Round(time.Millisecond)
}

// A tolerance is by how much a run may be worse than its control: in percent of its clients, and of their mean wait.
type tolerance struct{ failures, wait int }

// tolerance is wider for backends with workers, where the order of a queue decides who is served.
func (p *plan) tolerance() tolerance {
	if p.workers() == 0 {
		return tolerance{failures: 1, wait: 3}
	}
	return tolerance{failures: 5, wait: 20}
}

// A comparison has the scores with and without automatic behavior.
type comparison struct {
	with, without score
	allowed       tolerance
}

func (c *comparison) add(subject, control results) {
	for i, a := range subject {
		b := control[i]
		if a.hasBrokenOff() || b.hasBrokenOff() || a.cameTooSoon(b) || b.cameTooSoon(a) {
			continue
		}
		c.with.add(a)
		c.without.add(b)
		if a.err == nil && b.err == nil {
			c.with.compared, c.with.waited = c.with.compared+1, c.with.waited+a.wait
			c.without.compared, c.without.waited = c.without.compared+1, c.without.waited+b.wait
		}
	}
}

func (c *comparison) failsMore() bool {
	return c.with.failed > c.without.failed+c.with.clients*c.allowed.failures/100+spareFailures
}

// waitsLonger does not count waits against a control that has shortened its queues by failing more clients, or by
// diverting more to standbys. With in-order, a client gets "the first healthy backend" (load-balancing.md), and its timeout
// "is extended for as long as the backend is responding to connections that were opened earlier" (backend-connections.md).
func (c *comparison) waitsLonger() bool {
	if c.without.failed > c.with.failed || c.without.diverted > c.with.diverted+spareFailures {
		return false
	}
	usual := c.without.meanWait()
	return c.with.meanWait() > usual+usual*time.Duration(c.allowed.wait)/100+spareWait
}
