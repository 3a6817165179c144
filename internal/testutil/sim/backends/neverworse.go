//go:build linux

package backends

import (
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// promptDelay is the most that the gateway and the network take for a request that is not held back.
const promptDelay = 20 * time.Millisecond

// checkNeverWorse compares a run with its control. Chance decides who is served in an overload, and who meets an illness. So
// a run that seems worse is a finding only if further seeds keep the totals beyond the tolerance, and show by themselves a
// difference that is more than chance.
func checkNeverWorse(o *scenario.Outcome, p *plan, subject results) {
	if !subject.needControl() {
		return
	}
	total := comparison{allowed: p.tolerance().widenedBy(p.exceptions())}
	total.add(subject, playInto(o, p, passive))
	var failures, waits differences
	for s := p.Scenario; len(o.Findings) == 0 && len(failures) < maxSeeds && (total.failsMore() || total.waitsLonger()); {
		s.Seed++
		next := newPlan(s)
		subject, control := playInto(o, next, automatic), playInto(o, next, passive)
		var c comparison
		c.add(subject, control)
		total.add(subject, control)
		failures = append(failures, float64(c.with.failed-c.without.failed))
		waits = append(waits, (c.with.meanWait() - c.without.meanWait()).Seconds())

		switch seeds, with, without := 1+len(failures), total.with, total.without; {
		case len(o.Findings) > 0:
		case total.failsMore() && failures.arePositive():
			o.Failf("more-fail", "with %d seeds, %d of %d clients fail, and %d without automatic behavior", seeds, with.failed, with.clients, without.failed)
		case total.waitsLonger() && waits.arePositive():
			o.Failf("longer-wait", "with %d seeds, clients wait %v on average, and %v without automatic behavior", seeds, with.meanWait(), without.meanWait())
		}
	}
	recordExceptions(o, p, total)
}

// needControl reports whether doing nothing could be better: the gateway may have held a client back, or failed it.
func (rs results) needControl() bool {
	return slices.ContainsFunc(rs, func(r result) bool {
		return !r.hasBrokenOff() && (r.prompt < r.attempts || r.err != nil && !r.hasTimedOut())
	})
}

// playInto plays a plan, and adds its timeline and findings to o. The symptoms of a control get a prefix, so that a known
// fault of the control hides no fault of the defaults.
func playInto(o *scenario.Outcome, p *plan, m mode) results {
	rs, outcome := play(p, m)
	if m == passive {
		for i, f := range outcome.Findings {
			outcome.Findings[i].Symptom = "control-" + f.Symptom
		}
	}
	o.Add(fmt.Sprintf("seed %d, %s", p.Seed, m), outcome)
	return rs
}
