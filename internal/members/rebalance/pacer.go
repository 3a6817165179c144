package rebalance

import (
	"math"
	"slices"
)

const (
	// The first trial releases an eighth of the surplus, within these bounds. Later trials release the minimum.
	minTrial = 2
	maxTrial = 16

	// Each member with a surplus sees the same gain. So this is enough even if chance decides where a client reconnects.
	creditPerGain = 4

	// The wait between two trials doubles twice, which leaves a member that has recovered two trials within a minute.
	trialTicks   = 6
	maxDoublings = 2
)

// A Pacer limits how many clients that follow redirects a member releases. It begins with a trial of a few, and allows more
// only for the clients that the emptiest members gain and keep. Without a gain, it repeats the trial with backoff.
// It is not safe for concurrent use.
type Pacer struct {
	Self string // the ID of this member

	levels      map[string]level // by ID
	credit      int              // clients that may be released
	idle        int              // ticks since the last release
	failures    int              // trials since the last gain
	hasReleased bool             // since the last trial or gain
}

// A level follows the clients of one member.
type level struct {
	last int // its previous count
	kept int // the lower of its last two counts, which leaves out clients that were closed at once
	peak int // the highest kept since the last trial
}

// Step returns how many clients may be released now. members are those that share clients with this one, itself included.
// released is the number of clients that have been released since the previous call.
func (p *Pacer) Step(members []Member, surplus, released int) int {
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
		p.tryTrial(surplus, !slices.ContainsFunc(receivers, func(m Member) bool { return !m.IsFailing }))
	}
	p.credit = min(p.credit, creditPerGain*surplus) // so that none is left for a member that falls ill later
	return min(p.credit, surplus)
}

// emptiest returns the members that were at least half as far below this one as the emptiest, before their latest gains.
func (p *Pacer) emptiest(members []Member) []Member {
	own, least := 0, math.MaxInt32
	before := func(m Member) int { return min(m.Clients, p.levels[m.ID].kept) }
	for _, m := range members {
		if least = min(least, before(m)); m.ID == p.Self {
			own = m.Clients
		}
	}
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.ID == p.Self || 2*before(m) > own+least })
}

// observe takes the counts, and reports whether a member is new.
func (p *Pacer) observe(members []Member) (hasJoined bool) {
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

// takeGain raises the peaks, and returns by how much those of the receivers have risen.
func (p *Pacer) takeGain(members, receivers []Member) (gain int) {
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

// tryTrial starts a trial if it is time. If the receivers are known to fail their clients, it risks as little as possible.
func (p *Pacer) tryTrial(surplus int, areFailing bool) {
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
