//go:build linux

package backends

import "time"

// Beside its control, a run may have spareFailures and a mean wait of spareWait more, on top of its tolerance.
const spareFailures, spareWait = 2, 50 * time.Millisecond

// maxSheddingGain is the most by which a control may shorten its mean wait by shedding load: the connect timeout of a proxy.
const maxSheddingGain = 5 * time.Second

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
type tolerance struct {
	failures, wait int
	extraWait      time.Duration // see exception
}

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

	// These clients are left out, although only the control has served them.
	drainedOut, tooSoon int
}

func (c *comparison) add(subject, control results) {
	for i, a := range subject {
		b := control[i]
		if a.hasBrokenOff() || b.hasBrokenOff() {
			continue
		}
		isWorse := a.err != nil && b.err == nil
		if a.cameTooSoon(b) || b.cameTooSoon(a) {
			if isWorse {
				c.tooSoon++
			}
			continue
		}
		// api.md: "A drained backend gets no new clients", which those in the gateway's queue still are.
		if a.wasDrainedOut || b.wasDrainedOut {
			if isWorse {
				c.drainedOut++
			}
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

func (c *comparison) waitsLonger() bool {
	if c.hasLighterControl() {
		return c.excessWait() > maxSheddingGain
	}
	return c.excessWait() > 0
}

// excessWait returns by how much the mean wait is beyond the tolerance.
func (c *comparison) excessWait() time.Duration {
	usual := c.without.meanWait()
	allowed := usual + usual*time.Duration(c.allowed.wait)/100 + spareWait + c.allowed.extraWait
	return c.with.meanWait() - allowed
}

// hasLighterControl reports whether the control has shortened its queues by failing more clients, or by
// diverting more to standbys. With in-order, a client gets "the first healthy backend" (load-balancing.md), and its timeout
// "is extended for as long as the backend is responding to connections that were opened earlier" (backend-connections.md).
func (c *comparison) hasLighterControl() bool {
	return c.without.failed > c.with.failed || c.without.diverted > c.with.diverted+spareFailures
}
