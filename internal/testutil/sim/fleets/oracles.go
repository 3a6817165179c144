//go:build linux

package fleets

import (
	"fmt"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// The tolerances, apart from the goals.
const (
	maxWait    = 600 * time.Millisecond // for the response to one attempt: room for a second choice, but for no timeout
	maxOffline = 10 * time.Second       // of a resident, in total

	slack           = 3    // clients, on top of each of these figures, because small groups vary most
	relayedShare    = 0.25 // of those that reach a member with room
	servedShare     = 0.25 // of those that reach a member that is new or repaired: the least that it must get
	uselessMoveRate = 1    // of each resident in a minute, with rebalancing
	blindMoveRate   = 8    // likewise, if chance has a part in where it ends up
	maxDeviations   = 3.5  // standard deviations, which chance exceeds once in 4,000 times

	rebalancingTrial = 16 // clients that a member sends away before it knows whether the others keep them (reference/draining.md)
)

// A judgment applies the oracles to a fleet that has played its plan.
type judgment struct {
	*fleet
	control *fleet // nil unless the fleet is healthy
	out     scenario.Outcome

	exceptions map[string]string // by the symptom that each excuses
}

func judge(subject, control *fleet) scenario.Outcome {
	j := &judgment{fleet: subject, control: control, exceptions: map[string]string{}}
	if subject.hasRejectedTrial {
		j.out.Excuse("rejection-looks-like-failed-trial")
	}
	j.out.Timeline = summary(subject, control)
	j.checkHandshakes()
	j.checkWeights()
	j.checkAffinity()
	j.checkBystanders()
	if j.isMissed() {
		j.out.Count("illness-that-the-rule-misses")
		j.checkAttraction()
		return j.out
	}
	j.checkFailures()
	j.checkRelease()
	j.checkStranded()
	j.checkRelays()
	j.checkMoves()
	j.checkShare()
	if control != nil {
		j.checkEvenness()
		j.checkPlacement()
		j.checkDisplacement()
	}
	return j.out
}

// visitorsSince returns the visitors that have arrived after a given time, and that DNS has led to a member that they can reach.
func (j *judgment) visitorsSince(t time.Duration) []*client {
	return only(j.clients, func(c *client) bool { return c.role == visitor && c.arrival > t && !c.attempts[0].isDoomed })
}

// bystanders returns the residents whose connections no illness or incident has touched.
func (j *judgment) bystanders() []*client {
	return only(j.clients, func(c *client) bool { return c.role == resident && !c.isExposed })
}

// checkStranded requires that residents come back, and that clients of the final period get in before they lose patience.
func (j *judgment) checkStranded() {
	group := only(j.wantedClients(), func(c *client) bool {
		return c.role == resident || c.arrival > j.settledAt
	})
	isStranded := func(c *client) bool { return c.isStranded }
	group = j.withoutExcused("held-by-cookie", group, isStranded, j.mayBeHeld)
	group = j.withoutExcused(apparentOutage, group, isStranded, j.leftWithoutVerdict)
	j.limit("stranded", "clients never get in or never come back", 0, group, isStranded)
}

// mayBeHeld reports whether c has left while a cookie could still bind it to the ill member: before it could finish a second
// attempt after the grace period. checkRelease judges those attempts.
func (j *judgment) mayBeHeld(c *client) bool {
	isBound := j.Is("course", "lasting") && j.showsInClients() && j.hasCookieAffinity()
	const lateAttempts = 2
	thirdLast := c.attempts[max(len(c.attempts)-1-lateAttempts, 0)]
	isInGrace := j.verdictAt == 0 || thirdLast.began < j.verdictAt+affinityGrace || j.extendedGrace.includes(thirdLast)
	return isBound && isInGrace
}

// checkBystanders requires that an illness leaves alone the residents whose connections it does not touch.
func (j *judgment) checkBystanders() {
	text := fmt.Sprintf("residents of healthy members are offline for over %v", maxOffline)
	isDisconnected := func(c *client) bool { return c.offline > maxOffline }
	// Rebalancing tries a new member with a few residents. Until it is avoided, their one address leads them back there.
	mayTrapTrial := !j.Is("illness", "none") && j.hasOnePlace() && !j.Is("rebalance", "off")
	if mayTrapTrial && count(j.bystanders(), isDisconnected) <= rebalancingTrial {
		j.except("disconnected", "one-client-address")
	}
	// A proxy that does not forward handshakes accepts them, and their cookies lead them back there (reference/draining.md).
	acceptsTrial := j.Is("illness", "backend-silent") && j.Is("file", "kaazing") && j.Is("service", "proxy")
	if acceptsTrial && j.hasCookieAffinity() && !j.Is("rebalance", "off") && count(j.bystanders(), isDisconnected) <= rebalancingTrial {
		j.except("disconnected", "moved-to-silent-backend")
	}
	j.limit("disconnected", text, slack, j.bystanders(), isDisconnected)
}

// checkRelays requires that a member with room serves its visitors itself, unless the operator has chosen a policy or an
// affinity that relays them (reference/balancer.md), or members carry each other's backend connections.
func (j *judgment) checkRelays() {
	if j.Is("policy", "round-robin", "weighted") || j.Is("affinity", "cookie-ip") || j.hasIllBackend() {
		return
	}
	// A balancer counts the retries of rejected visitors as load, which hasRoom cannot. They can also get a member avoided.
	if j.Is("visits", "rejected") {
		j.except("needless-relays", "rejected-visitors-count-as-load")
	}
	welcome := only(j.visitorsSince(j.settledAt), func(c *client) bool { return c.attempts[0].hadRoom })
	allowed := slack + int(relayedShare*float64(len(welcome)))
	j.limit("needless-relays", "late visitors of a member with room are relayed", allowed, welcome, func(c *client) bool { return c.isRelayed })
}

// checkMoves requires that residents are not moved without use.
func (j *judgment) checkMoves() {
	bystanders := j.bystanders()
	got, allowed := 0, slack
	for _, c := range bystanders {
		got += c.uselessMoves
	}
	switch minutes := (j.end - j.lastChange() - learningTime).Minutes(); {
	case j.Is("rebalance", "off"):
	case j.Is("rebalance", "all"), j.Is("policy", "round-robin", "weighted", "local"), j.Is("affinity", "cookie-ip"), !j.Is("traffic", "sparse"):
		// If load has no say in where a client reconnects, it takes several tries (reference/draining.md). And dense traffic
		// changes the load faster than members hear of it.
		allowed += int(blindMoveRate * max(minutes, 0.5) * float64(len(bystanders)))
	default:
		allowed += int(uselessMoveRate * max(minutes, 0.5) * float64(len(bystanders)))
	}
	j.report("needless-moves", got > allowed, "%d residents of healthy members still reconnect %d times without getting to an emptier member (limit %d)", len(bystanders), got, allowed)
}

// checkShare requires that a member that is new or has recovered gets visitors in the end.
func (j *judgment) checkShare() {
	if j.Is("course", "lasting") && !j.Is("illness", "none") {
		return
	}
	if j.hasOnePlace() {
		j.except("shunned", "one-client-address") // the one address may lead to another member
	}
	residents := count(j.clients, func(c *client) bool { return c.role == resident && c.lastServer == j.last() })
	if residents > residentsPerMember/2 && !j.Is("policy", "round-robin", "weighted", "local") {
		j.except("shunned", "loaded-by-residents") // its load may be the reason why visitors go elsewhere
	}
	late := j.visitorsSince(j.settledAt)
	unaffected := only(late, func(c *client) bool { return !j.last().followsRejectedTrial(c) })
	served, reached, needed := j.shareOfLast(late)
	if _, _, stillNeeded := j.shareOfLast(unaffected); served >= stillNeeded {
		j.except("shunned", "avoided-after-rejected-trial")
	}
	j.report("shunned", served < needed, "the last member serves %d late visitors, and DNS has led %d there (at least %d)", served, reached, needed)
}

// shareOfLast returns how many of the visitors the last member has served, how many DNS has led there, and how many it must serve.
func (j *judgment) shareOfLast(visitors []*client) (served, reached, needed int) {
	served = count(visitors, func(c *client) bool { return c.firstServer == j.last() })
	reached = count(visitors, func(c *client) bool { return c.attempts[0].entry == j.last() })
	needed = max(int(servedShare*float64(reached))-slack, 0)
	return served, reached, needed
}

// except has a named exception excuse a symptom. The oracle still runs, so that the exception counts only where it is needed.
func (j *judgment) except(symptom, name string) { j.exceptions[symptom] = name }

// withoutExcused returns the clients of a group to which a named exception does not apply. It counts if one of the others suffers.
func (j *judgment) withoutExcused(name string, group []*client, suffers, applies func(*client) bool) []*client {
	if count(only(group, applies), suffers) > 0 {
		j.out.Excuse(name)
	}
	return only(group, func(c *client) bool { return !applies(c) })
}

// limit reports a symptom if more clients of a group suffer from it than allowed.
func (j *judgment) limit(symptom, text string, allowed int, group []*client, suffers func(*client) bool) {
	victims := only(group, suffers)
	example := ""
	if len(victims) > 0 {
		example = "; the last is " + victims[len(victims)-1].String()
	}
	j.report(symptom, len(victims) > allowed, "%d of %d %s (limit %d)%s", len(victims), len(group), text, allowed, example)
}

// report writes a measure into the timeline, and makes it a finding if it is out of bounds.
func (j *judgment) report(symptom string, isViolated bool, format string, args ...any) {
	verdict := "ok"
	switch exception := j.exceptions[symptom]; {
	case isViolated && exception != "":
		j.out.Excuse(exception)
	case isViolated:
		verdict = "FAIL"
		j.out.Failf(symptom, format, args...)
	}
	j.out.Timeline = append(j.out.Timeline, fmt.Sprintf("%-4s %-15s ", verdict, symptom)+fmt.Sprintf(format, args...))
}
