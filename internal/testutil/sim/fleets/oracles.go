//go:build linux

package fleets

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// The tolerances.
const (
	// After a change, the cluster may learn from this much time, and from this many visitors.
	learningTime     = 10 * time.Second
	learningVisitors = 20
	// A member that lives shows its illness only by failing clients. That may take this many, or twice as many beside bad clients.
	learningVictims = 20

	maxDelay   = 500 * time.Millisecond // that the cluster may add to a visitor's wait
	maxOffline = 10 * time.Second       // of a resident, in total

	slack           = 3    // clients, on top of each of these shares
	harmedShare     = 0.03 // of those that get in at once in the control
	trialShare      = 0.10 // of those that reach a member whose backend fails
	relayedShare    = 0.25 // of those that reach a member with room
	uselessMoveRate = 1    // of each resident in a minute, with rebalancing
	blindMoveRate   = 8    // likewise, if chance has a part in where it ends up
	maxDeviations   = 5    // standard deviations, where chance has a part in both worlds
)

// A comparison applies the oracles to two fleets that have played the same plan.
type comparison struct {
	*plan
	control, subject *fleet
	late             []*client // visitors of the subject that arrived after it had time to learn
	out              scenario.Outcome
}

func compare(control, subject *fleet) scenario.Outcome {
	c := &comparison{plan: subject.plan, control: control, subject: subject}
	visitors := only(subject.clients, func(v *client) bool { return !v.isResident && !v.isRejected && v.arrival > c.lastChange() })
	c.late = only(visitors[min(learningVisitors, len(visitors)):], func(v *client) bool { return v.arrival > c.learnedAt() })
	c.forgiveFirstVictims(visitors)
	c.out.Timeline = summary(control, subject)
	if c.isUnnoticed() {
		c.checkUnnoticed()
		return c.out
	}
	c.checkVisitors()
	c.checkStranded()
	c.checkBystanders()
	c.checkRelays()
	c.checkMoves()
	c.checkRescue()
	c.checkShare()
	return c.out
}

// forgiveFirstVictims takes the visitors from which the cluster learns out of the late ones.
func (c *comparison) forgiveFirstVictims(visitors []*client) {
	// A balancer that has never reached a port cannot tell that it is closed to clients too, and goes on redirecting them.
	isUnproven := c.Is("illness", "closed-port") && !c.Is("mode", "relay") && !c.Is("client", "ordinary", "browser")
	if !c.hasIllBackend() && !c.Is("illness", "firewall", "expired", "wrong-dns") && !isUnproven {
		return
	}
	n := learningVictims
	if c.Is("visits", "rejected") {
		n *= 2
	}
	victims := only(visitors, func(v *client) bool { return !v.isInAtFirstAttempt() || v.wait > c.twin(v).wait+maxDelay })
	c.late = only(c.late, func(v *client) bool { return !slices.Contains(victims[:min(n, len(victims))], v) })
}

// checkVisitors requires that a visitor that gets in at once without the cluster also does so with it.
func (c *comparison) checkVisitors() {
	lucky := only(c.late, func(v *client) bool { return c.twin(v).isPrompt() })
	c.limit("more-failures", "late visitors that get in at once in the control fail their first attempt", harmedShare, lucky,
		func(v *client) bool { return !v.isInAtFirstAttempt() })
	c.limit("longer-waits", fmt.Sprintf("such visitors succeed, but wait over %v longer", maxDelay), harmedShare, lucky,
		func(v *client) bool { return v.isInAtFirstAttempt() && v.wait > c.twin(v).wait+maxDelay })
}

// checkStranded requires that no more clients give up than in the control.
func (c *comparison) checkStranded() {
	isStranded := func(v *client) bool { return v.isStranded && !v.isRejected }
	got, want := count(c.subject.clients, isStranded), count(c.control.clients, isStranded)
	allowed := want + slack + int(maxDeviations*math.Sqrt(float64(got+want)))
	c.report("stranded", got > allowed, "%d clients never get in or never come back, and %d in the control (limit %d)", got, want, allowed)
}

// checkBystanders requires that an illness leaves alone the residents whose connections it does not touch.
func (c *comparison) checkBystanders() {
	bystanders := only(c.subject.clients, func(v *client) bool { return v.isResident && !v.isExposed })
	c.limit("disconnected", fmt.Sprintf("residents of healthy members are offline for over %v", maxOffline), 0, bystanders,
		func(v *client) bool { return v.offline > maxOffline })
}

// checkRelays requires that a member with room serves its visitors itself, unless the operator has chosen a policy or an
// affinity that relays them (reference/balancer.md), or members carry each other's backend connections.
func (c *comparison) checkRelays() {
	if c.Is("policy", "round-robin", "weighted") || c.Is("affinity", "cookie-ip") || c.hasIllBackend() {
		return
	}
	// A balancer counts the retries of rejected visitors as load, which hasRoom cannot. A crowd of them can also get a member avoided.
	if c.Is("visits", "rejected") {
		return
	}
	welcome := only(c.late, func(v *client) bool { return v.hadRoom && c.twin(v).isPrompt() })
	c.limit("needless-relays", "late visitors of a member with room are relayed", relayedShare, welcome,
		func(v *client) bool { return v.isRelayed })
}

// checkMoves requires that residents are not moved without use.
func (c *comparison) checkMoves() {
	bystanders := only(c.subject.clients, func(v *client) bool { return v.isResident && !v.isExposed })
	got, allowed := 0, slack
	for _, v := range bystanders {
		got += v.uselessMoves
	}
	switch minutes := (c.end - c.lastChange() - learningTime).Minutes(); {
	case c.Is("rebalance", "off"):
	case c.Is("rebalance", "all"), c.Is("policy", "round-robin", "weighted", "local"), c.Is("affinity", "cookie-ip"), !c.Is("traffic", "sparse"):
		// If load has no say in where a client reconnects, it takes several tries (reference/draining.md). And dense traffic
		// changes the load faster than members hear of it.
		allowed += int(blindMoveRate * max(minutes, 0.5) * float64(len(bystanders)))
	default:
		allowed += int(uselessMoveRate * max(minutes, 0.5) * float64(len(bystanders)))
	}
	c.report("needless-moves", got > allowed, "%d residents of healthy members still reconnect %d times without getting to an emptier member (limit %d)", len(bystanders), got, allowed)
}

// checkRescue requires that a member without a working backend hands its visitors to one that has it.
func (c *comparison) checkRescue() {
	if !c.hasIllBackend() || c.Is("course", "passing") {
		return
	}
	unlucky := only(c.late, func(v *client) bool { return c.isIll(v.entry.index) })
	c.limit("not-rescued", "late visitors that reach the ill member fail their first attempt", trialShare, unlucky,
		func(v *client) bool { return !v.isInAtFirstAttempt() })
}

// checkShare requires that a member that is new or has recovered gets visitors in the end.
func (c *comparison) checkShare() {
	if c.Is("course", "lasting") && !c.Is("illness", "none") {
		return
	}
	residents := count(c.subject.clients, func(v *client) bool { return v.isResident && v.lastServer == c.subject.members[c.size-1] })
	if residents > residentsPerMember/2 && !c.Is("policy", "round-robin", "weighted", "local") {
		return // its load may be the reason why visitors go elsewhere
	}
	isServed := func(v *client) bool {
		return v.arrival > c.end-finalPeriod && v.firstServer != nil && v.firstServer.index == c.size-1
	}
	got, want := count(c.subject.clients, isServed), count(c.control.clients, isServed)
	needed := want/4 - slack
	c.report("shunned", got < needed, "the last member serves %d of the last visitors, and %d in the control (at least %d)", got, want, max(needed, 0))
}

// limit reports a symptom if too great a share of a group suffers from it.
func (c *comparison) limit(symptom, text string, share float64, group []*client, suffers func(*client) bool) {
	victims, allowed := only(group, suffers), slack+int(share*float64(len(group)))
	example := ""
	if len(victims) > 0 {
		example = "; the last is " + victims[len(victims)-1].String()
	}
	c.report(symptom, len(victims) > allowed, "%d of %d %s (limit %d)%s", len(victims), len(group), text, allowed, example)
}

// report writes a measure into the timeline, and makes it a finding if it is out of bounds.
func (c *comparison) report(symptom string, isViolated bool, format string, args ...any) {
	verdict := "ok"
	if isViolated {
		verdict = "FAIL"
		c.out.Failf(symptom, format, args...)
	}
	c.out.Timeline = append(c.out.Timeline, fmt.Sprintf("%-4s %-15s ", verdict, symptom)+fmt.Sprintf(format, args...))
}

// twin returns the client that plays the same visit in the control.
func (c *comparison) twin(v *client) *client { return c.control.clients[v.id] }

func (p *plan) hasIllBackend() bool {
	return p.Is("illness", "backend-fails", "backend-refuses", "backend-silent")
}
