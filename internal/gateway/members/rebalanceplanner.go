package members

import (
	"slices"
	"time"
)

// Rebalancing decides how many clients a member closes so that its cluster evens out. It touches no connection and
// reads no clock. Every member runs the same plan on the same counts, so none has to lead.
//
// Nobody can tell an ordinary client where to reconnect. The plan therefore closes clients in rounds, and continues
// only while the emptier members gain from them:
//
//	idle ─a member joins─▶ settle ─▶ close ─▶ await the returns ─even, or no gain─▶ idle
//	                                   ▲──────────────┘
//
// Clients that follow redirects need no plan, because a balancer places them. A [RebalancePacer] only limits their
// number.

// RebalanceTick is the interval between two calls of [RebalancePlanner.Step] or [RebalancePacer.Step], and the unit of
// the times below.
const RebalanceTick = time.Second

const (
	settleTicks = 10 // time for load balancers to notice a change, and for a stopped member's clients to reconnect
	roundTicks  = 10 // the longest time for which a round closes clients
	reportTicks = 3  // time for the members to count their clients and report
	returnTicks = 30 // time for closed clients to reconnect
	retryTicks  = 60 // wait before a retry, for a slow load balancer; the second retry waits twice as long
	maxAttempts = 3

	firstDivisor = 8 // the first round closes an eighth of the surplus
	minMissing   = 4 // fewer missing clients may have left by chance, or have been counted twice during a move

	// These limit the clients that rebalancing closes in vain. Among n members, a load balancer that ignores load needs
	// n closes on average to move one client. So rebalancing keeps a score: each close adds 1, and each client that has
	// moved subtracts creditPerMove*n. It gives up at maxDebt*n, which bad luck alone rarely reaches.
	creditPerMove = 3
	maxDebt       = 10
)

// A RebalanceEvent is a change of the plan that operators should know of. Its value is the log message.
type RebalanceEvent string

// These are the rebalancing events that a [RebalancePlanner] reports.
const (
	Started  RebalanceEvent = "rebalancing started"
	Finished RebalanceEvent = "rebalancing finished"
	NoEffect RebalanceEvent = "rebalancing stopped: clients cannot be closed, or do not reach the emptier members"
	NoReturn RebalanceEvent = "rebalancing stopped: closed clients do not reconnect"
)

// A RebalancePlanner decides how many clients one member closes in each tick. It is not safe for concurrent use.
type RebalancePlanner struct {
	Self   string // the ID of this member
	Report func(RebalanceEvent)

	known      []MemberLoad
	hasStarted bool     // the last event reported was Started
	attempts   int      // attempts left; reset when a member joins
	delay      int      // ticks until the next attempt
	attempt    *attempt // nil between attempts
	deserted   deserted
}

// An attempt is one try at balancing the cluster, in a series of rounds.
type attempt struct {
	peak    int            // the cluster's highest client count; missing clients may be reconnecting
	deficit map[string]int // the lowest deficit so far of each member that began with one
	debt    int            // closed clients that have not yet resulted in a better balance; see creditPerMove
	divisor int

	// The following fields describe the current round of closing clients.
	quota  int // clients that this member has yet to close
	closes int // clients that all members close
	before int // clients in the cluster at the start of the round
	waited int // ticks since the round's last close; negative until then
}

// IsActive reports whether an attempt is under way.
func (p *RebalancePlanner) IsActive() bool { return p.attempt != nil }

// Step returns how many clients to close now, at most rate. It retains the slice members. isSteady is false while
// clients are moving for another reason, or the counts are incomplete. A readmitted member starts an attempt only if it
// has under a quarter of the mean. A full or avoided member only gives up clients.
func (p *RebalancePlanner) Step(members []MemberLoad, isSteady bool, rate int) int {
	hasJoined := slices.ContainsFunc(members, func(m MemberLoad) bool { return !slices.ContainsFunc(p.known, m.isSame) })
	if hasJoined {
		p.attempts = maxAttempts
	}
	if p.deserted.haveRecovered(members) {
		p.attempts, p.delay = max(p.attempts, 1), min(p.delay, settleTicks)
	}
	if hasJoined || len(members) != len(p.known) || !isSteady {
		p.attempt, p.delay = nil, settleTicks
	}
	p.known = members
	if p.delay = max(p.delay-1, 0); p.delay > 0 || p.attempts == 0 {
		return 0
	}
	if p.attempt == nil {
		p.start(rate)
	} else if p.attempt.advance(total(members)) {
		p.endRound(rate)
	}
	a := p.attempt
	if a == nil {
		return 0
	}
	n := min(a.quota, rate, measure(members, a.peak).surplus[p.Self])
	a.quota -= n
	return n
}

func (p *RebalancePlanner) start(rate int) {
	p.deserted = deserted{}
	d := measure(p.known, 0)
	if d.isEven {
		p.stop(Finished, 0)
		return
	}
	p.Report(Started)
	p.hasStarted = true
	p.attempt = &attempt{peak: total(p.known), deficit: d.deficit, divisor: firstDivisor}
	p.startRound(d, rate)
}

func (p *RebalancePlanner) startRound(d distribution, rate int) {
	a := p.attempt
	a.quota, a.closes, a.waited, a.before = 0, 0, 0, total(p.known)
	for id, surplus := range d.surplus {
		n := min(divideUp(surplus, a.divisor), roundTicks*rate)
		a.closes += n
		a.waited = min(a.waited, 1-divideUp(n, rate))
		if id == p.Self {
			a.quota = n
		}
	}
}

// advance counts a tick, and reports whether the round is over: most of the closed clients have reconnected, or
// returnTicks have passed.
func (a *attempt) advance(clients int) bool {
	a.waited++
	a.peak = max(a.peak, clients)
	return a.waited >= returnTicks || a.waited >= reportTicks && a.before-clients <= a.closes/4
}

func (p *RebalancePlanner) endRound(rate int) {
	a, clients := p.attempt, total(p.known)
	d, present := measure(p.known, a.peak), measure(p.known, 0)
	gain := 0
	for id, lowest := range a.deficit {
		gain += max(lowest-d.deficit[id], 0)
	}
	debt := max(a.debt+a.closes-creditPerMove*len(p.known)*gain, -a.closes)
	// Keep waiting, because clients that reconnect late may still change the result.
	if (present.isEven || debt > 0) && clients < a.peak && a.waited < returnTicks {
		return
	}
	for id, lowest := range a.deficit {
		a.deficit[id] = min(lowest, d.deficit[id])
	}
	if a.debt = debt; debt <= 0 {
		a.divisor = max(a.divisor/2, 1)
	}
	switch {
	case present.isEven:
		p.stop(Finished, 0)
	case gain == 0 && a.before-clients > a.closes*3/4 && a.peak-clients >= minMissing:
		p.stop(NoReturn, 0)
	case a.debt >= maxDebt*len(p.known):
		p.stop(NoEffect, p.attempts-1)
	case len(d.surplus) > 0:
		p.startRound(d, rate)
	default: // the missing clients have left for good
		a.peak, a.deficit = clients, present.deficit
		p.startRound(present, rate)
	}
}

func (p *RebalancePlanner) stop(why RebalanceEvent, attempts int) {
	if p.hasStarted {
		p.Report(why)
	}
	if why != Finished {
		p.deserted = findDeserted(p.known)
	}
	p.hasStarted = false
	p.attempt, p.attempts, p.delay = nil, attempts, retryTicks*(maxAttempts-attempts)
}
