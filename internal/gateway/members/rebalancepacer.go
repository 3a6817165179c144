package members

import (
	"math"
	"slices"
)

const (
	// Rebalancing starts with a trial, which releases a few clients to see whether other members keep them. The first
	// trial releases an eighth of the surplus, within these bounds. Later trials release the minimum.
	minTrial = 2
	maxTrial = 16

	// creditPerGain is how many clients may be released for each client that the emptiest members gain. Every member
	// with a surplus sees the same gain, so this suffices even if clients reconnect to random members.
	creditPerGain = 4

	// The wait between trials starts at trialTicks and doubles at most twice, so a member that has recovered gets two
	// trials within a minute.
	trialTicks   = 6
	maxDoublings = 2
)

// A RebalancePacer limits the rate at which a member releases clients that follow redirects. It begins with a trial of
// a few clients, and allows more only as the emptiest members gain and retain clients. Without a gain, it repeats the
// trial with backoff. It is not safe for concurrent use.
type RebalancePacer struct {
	Self string // the ID of this member

	levels      map[string]level // by member ID
	credit      int              // clients that may be released
	idle        int              // ticks since the last release
	failures    int              // trials since the last gain
	hasReleased bool             // a client has been released since the last trial or gain
}

// A level tracks the client count of one member.
type level struct {
	last int // the count at the previous tick
	kept int // the lower of the last two counts, which excludes clients that were closed at once
	peak int // the highest value of kept since the last trial
}

// Step returns how many clients may be released now. members are those that share clients with this one, itself
// included. released is the number of clients that have been released since the previous call.
func (p *RebalancePacer) Step(members []MemberLoad, surplus, released int) int {
	if p.idle++; released > 0 {
		p.credit, p.idle, p.hasReleased = max(p.credit-released, 0), 1, true
	}
	receivers := p.emptiest(members)
	hasJoined := p.observe(members)
	gain := p.takeGain(members, receivers)
	if gain > 0 || hasJoined {
		p.failures, p.hasReleased = 0, false
	}
	if hasJoined {
		p.credit, p.idle = 0, trialTicks
	}
	p.credit += creditPerGain * gain
	if surplus > 0 && p.credit == 0 {
		p.tryTrial(surplus, !slices.ContainsFunc(receivers, func(m MemberLoad) bool { return !m.IsFailing }))
	}
	p.credit = min(p.credit, creditPerGain*surplus) // cap the credit, so that leftovers cannot send clients to a member that fails later
	return min(p.credit, surplus)
}

// emptiest returns the members that should receive released clients: those whose client count is at most midway between
// this member's and the lowest. It uses the counts from before their latest gains.
func (p *RebalancePacer) emptiest(members []MemberLoad) []MemberLoad {
	own, least := 0, math.MaxInt32
	before := func(m MemberLoad) int { return min(m.Clients, p.levels[m.ID].kept) }
	for _, m := range members {
		if least = min(least, before(m)); m.ID == p.Self {
			own = m.Clients
		}
	}
	return slices.DeleteFunc(slices.Clone(members), func(m MemberLoad) bool { return m.ID == p.Self || 2*before(m) > own+least })
}

// observe records the members' client counts, and reports whether a member has joined.
func (p *RebalancePacer) observe(members []MemberLoad) (hasJoined bool) {
	levels := make(map[string]level, len(members))
	for _, m := range members {
		l, isKnown := p.levels[m.ID]
		if !isKnown {
			l, hasJoined = level{m.Clients, m.Clients, m.Clients}, true
		}
		l.last, l.kept = m.Clients, min(m.Clients, l.last)
		levels[m.ID] = l
	}
	p.levels = levels
	return hasJoined
}

// takeGain returns how many clients the receivers have gained above their previous peaks, and records the new peak of
// every member.
func (p *RebalancePacer) takeGain(members, receivers []MemberLoad) (gain int) {
	for _, m := range members {
		if l := p.levels[m.ID]; l.kept > l.peak && !m.IsUnproven {
			if slices.Contains(receivers, m) {
				gain += l.kept - l.peak
			}
			l.peak = l.kept
			p.levels[m.ID] = l
		}
	}
	return gain
}

// tryTrial starts a trial if the backoff has expired. If all receivers are failing their clients, it uses the longest
// backoff and releases only one client.
func (p *RebalancePacer) tryTrial(surplus int, areFailing bool) {
	if p.idle < trialTicks<<min(p.failures, maxDoublings) || areFailing && p.idle < trialTicks<<maxDoublings {
		return
	}
	if p.hasReleased {
		p.failures, p.hasReleased = p.failures+1, false
	}
	switch {
	case areFailing:
		p.credit = 1
	case p.failures > 0:
		p.credit = minTrial
	default:
		p.credit = min(max(surplus/firstDivisor, minTrial), maxTrial)
	}
	for id, l := range p.levels {
		l.peak = min(l.peak, l.kept)
		p.levels[id] = l
	}
}
