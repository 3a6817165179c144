//go:build linux

package backends

import (
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

const (
	// Beside its control, a run may have spareFailures and a mean wait of spareWait more, on top of its tolerance.
	spareFailures, spareWait = 2, 50 * time.Millisecond
	// confirmations is the number of further seeds that are played when a run seems worse than its control.
	confirmations = 2
	// promptDelay is the most that the gateway and the network take for a request that is not held back.
	promptDelay = 20 * time.Millisecond
)

// mayBeWorse lists where the manual allows pacing to cost clients.
var mayBeWorse = []scenario.Exclusion{
	{
		When:   "behavior=all-retry workers=parallel latency=drifting",
		Reason: `backend-connections.md: "a slowdown in which most clients fail and retry" looks like an overload`,
	},
	{
		When:   "illness=fails-fast replicas=round-robin,least-connections,in-order",
		Reason: `backend-connections.md: "A waiting client takes any other address that has room"; backend-selection.md: one that fails fast "stays in rotation"`,
	},
	{
		When:   "illness=freezes limit=rate",
		Reason: `load-balancing.md: the rate limits "new connections per second", also of those that the control's kernel repeats all at once`,
	},
	{
		When:   "illness=freezes listen-queue=short replicas=in-order",
		Reason: `backend-connections.md: with in-order, a waiting client takes a standby "only after waiting for the connect timeout"`,
	},
	{When: "event=drain-all", Reason: drainReason},
	{When: "event=drain replicas=one", Reason: drainReason},
}

const drainReason = `api.md: "A drained backend gets no new clients", which those in the gateway's queue still are`

// A score sums up the clients without a quirk.
type score struct {
	clients, failed int
	compared        int           // clients that both runs have served
	waited          time.Duration // by those, in all
}

func (s *score) add(r result) {
	if s.clients++; r.err != nil {
		s.failed++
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
		if a.hasBrokenOff() || b.hasBrokenOff() {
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

// waitsLonger does not count waits against a control that has shortened its queues by failing more clients.
func (c *comparison) waitsLonger() bool {
	usual := c.without.meanWait()
	return c.with.failed >= c.without.failed && c.with.meanWait() > usual+usual*time.Duration(c.allowed.wait)/100+spareWait
}

// checkNeverWorse compares a run with its control. In an overload, chance decides who is served, so a run that seems worse
// is judged together with those of further seeds.
func checkNeverWorse(o *scenario.Outcome, p *plan, subject results) {
	if matchesAny(mayBeWorse, p.Scenario) || !subject.needControl() {
		return
	}
	c := comparison{allowed: p.tolerance()}
	c.add(subject, playInto(o, p, passive))
	if !c.failsMore() && !c.waitsLonger() {
		return
	}
	for s := p.Scenario; s.Seed < p.Seed+confirmations && len(o.Findings) == 0; {
		s.Seed++
		next := newPlan(s)
		c.add(playInto(o, next, automatic), playInto(o, next, passive))
	}
	const seeds = 1 + confirmations
	switch {
	case len(o.Findings) > 0:
	case c.failsMore():
		o.Failf("more-fail", "with %d seeds, %d of %d clients fail, and %d without automatic behavior", seeds, c.with.failed, c.with.clients, c.without.failed)
	case c.waitsLonger():
		o.Failf("longer-wait", "with %d seeds, clients wait %v on average, and %v without automatic behavior", seeds, c.with.meanWait(), c.without.meanWait())
	}
}

// needControl reports whether doing nothing could be better: the gateway may have held a client back, or failed it.
func (rs results) needControl() bool {
	return slices.ContainsFunc(rs, func(r result) bool {
		return !r.hasBrokenOff() && (r.prompt < r.attempts || r.err != nil && !r.hasTimedOut())
	})
}

// playInto plays a plan, and adds its timeline and findings to o.
func playInto(o *scenario.Outcome, p *plan, m mode) results {
	rs, outcome := play(p, m)
	o.Add(fmt.Sprintf("seed %d, %s", p.Seed, m), outcome)
	return rs
}

func matchesAny(list []scenario.Exclusion, s scenario.Scenario) bool {
	return slices.ContainsFunc(list, func(e scenario.Exclusion) bool { return e.When.Matches(s.Values) })
}
