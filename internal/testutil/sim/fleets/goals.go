//go:build linux

package fleets

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

// The goals for a fleet with an ill member.
const (
	// From learningTime on, or once learningVictims clients have met the member if that is later, and after the time for a
	// control, this share of the clients without affinity may fail, besides the trials.
	failedShare     = 0.03
	learningTime    = 10 * time.Second
	learningVictims = 20

	// A verdict waits for a success at another member. That takes longer if balancers have to send it a client first, or if
	// the next clients come only with the next burst.
	controlTime     = 3 * time.Second
	slowControlTime = 13 * time.Second

	// Once a verdict is this old, a client with affinity to the member gets in elsewhere by its second attempt.
	affinityGrace = 30 * time.Second

	// A repaired member serves again within these times, or with its next client.
	maxReturnAfterDeploy  = 10 * time.Second
	maxReturnAfterIllness = 50 * time.Second

	// A member whose illness the rule misses gets at most this many times its turn of the new clients.
	maxTurns = 1.5
)

// What the manual says about the rule (reference/balancer.md).
const (
	minTrialWait    = 5 * time.Second // from a failure; it grows with the age of the verdict
	maxTrialWait    = 40 * time.Second
	minAddresses    = 3
	verdictLifetime = 50 * time.Second // without a failure
	loadWindow      = time.Minute      // over which maxTurns holds

	deployFailureTime = 10 * time.Second // from the start of a verdict; failures within it release no client
)

// victims returns the clients that the cluster has failed since the illness began, in the order of their first failures.
func (f *fleet) victims() []*client {
	failedAt := make(map[*client]time.Duration)
	var victims []*client
	for _, c := range f.wantedClients() {
		i := slices.IndexFunc(c.attempts, func(a *attempt) bool { return a.isAvoidableFailure() && a.began >= f.illSince() })
		if i >= 0 {
			failedAt[c], victims = c.attempts[i].began, append(victims, c)
		}
	}
	slices.SortStableFunc(victims, func(a, b *client) int { return cmp.Compare(failedAt[a], failedAt[b]) })
	return victims
}

func (a *attempt) isAvoidableFailure() bool { return a.isFailure && !a.isDoomed }

// controlDelay returns how long a verdict may wait for its control.
func (p *plan) controlDelay() time.Duration {
	switch {
	case p.Is("traffic", "bursty") || !p.spreadsVisitors():
		return slowControlTime
	case p.Is("illness", "backend-silent"):
		return controlTime + plainTimeout // until the client after the control has failed
	}
	return controlTime
}

// learnedAt returns the time from which failures count, given the first victims. The time for a control ends with the verdict.
func (f *fleet) learnedAt(victims []*client) time.Duration {
	earliest := f.illSince() + learningTime
	latest := earliest + f.controlDelay()
	if len(victims) == learningVictims {
		latest = max(latest, victims[learningVictims-1].arrival+f.controlDelay())
	}
	if f.verdictAt == 0 {
		return latest
	}
	return min(max(f.verdictAt+newsTime, earliest), latest)
}

// checkFailures requires that few visitors fail or wait once the cluster has had time to learn.
func (j *judgment) checkFailures() {
	since := j.settledAt
	var forgiven []*client
	if j.Is("course", "lasting") && j.showsInClients() {
		victims := j.victims()
		victims = victims[:min(learningVictims, len(victims))]
		since, forgiven = j.learnedAt(victims), slices.Concat(victims, j.trials())
	}
	late := only(j.visitorsSince(since), func(c *client) bool { return !slices.Contains(forgiven, c) })
	allowed := int(math.Ceil(failedShare * float64(len(late))))
	if count(late, (*client).hasFailedFirst) > allowed {
		late = j.withoutExcused(apparentOutage, late, (*client).hasFailedFirst, j.arrivedWithoutVerdict)
	}
	text := fmt.Sprintf("late visitors fail their first attempt, or wait over %v", maxWait)
	j.limit("more-failures", text, allowed, late, (*client).hasFailedFirst)
}

// trials returns the failed visitors that the timers of their balancers explain.
func (j *judgment) trials() []*client {
	if j.verdictAt == 0 {
		return nil
	}
	dueAt := make(map[*member]time.Duration)
	return only(j.visitorsSince(j.verdictAt-newsTime+minTrialWait), func(c *client) bool {
		first := c.attempts[0]
		if !first.isFailure || first.began < dueAt[first.entry] {
			return false
		}
		wait := min(minTrialWait+first.began-j.verdictAt, maxTrialWait)
		dueAt[first.entry] = first.began + wait - 2*newsTime // both the verdict and the failure are dated to a tick
		return true
	})
}

// checkRelease requires that a client with affinity to an avoided member fails at most once after the grace period.
func (j *judgment) checkRelease() {
	if j.verdictAt == 0 || !j.hasCookieAffinity() {
		return
	}
	isLate := func(a *attempt) bool { return a.began > j.verdictAt+affinityGrace && a.began < j.curedAt }
	late := only(j.wantedClients(), func(c *client) bool { return slices.ContainsFunc(c.attempts, isLate) })
	text := fmt.Sprintf("clients with cookies fail twice in a row although the verdict is %v old", affinityGrace)
	j.limit("held", text, 0, late, func(c *client) bool {
		var first *attempt // of the failures in a row
		for _, a := range c.attempts {
			switch {
			case a.server != nil:
				first = nil
			case !isLate(a) || !a.isAvoidableFailure():
			case first == nil:
				first = a
			case j.outrunsTheNews(first, a):
				j.out.Excuse("retry-outruns-the-news")
			case j.precedesFirstLateReport(a):
				j.out.Excuse("only-early-failures-known")
			case j.extendedGrace.includes(first), j.extendedGrace.includes(a):
				j.out.Excuse(apparentOutage)
				first = a
			default:
				return true
			}
		}
		return false
	})
}

// precedesFirstLateReport reports whether a balancer may have known only of failures from the start of the verdict when a began.
// Those release no client, since they may be those of a deploy.
func (j *judgment) precedesFirstLateReport(a *attempt) bool {
	isReported := func(other *attempt) bool {
		return other.isAvoidableFailure() && other.began > j.verdictAt+deployFailureTime && other.began < a.began-successTime
	}
	return !slices.ContainsFunc(j.wantedClients(), func(c *client) bool { return slices.ContainsFunc(c.attempts, isReported) })
}

// outrunsTheNews reports whether the second of two attempts comes before its balancer can know that the first has failed, and
// shows nothing of that itself.
func (p *plan) outrunsTheNews(first, second *attempt) bool {
	if second.began-first.began >= newsTime {
		return false
	}
	mayBeOnePage := p.isPlainHTTP() // the parallel requests of a page stay together
	// Our library drops its cookie after a failure, so another balancer may take it for a new client, and for its own trial.
	mayBeAnotherTrial := p.Is("client", "library", "in-band") && second.entry != first.entry
	return mayBeOnePage || mayBeAnotherTrial
}

// checkAffinity requires that a client's cookie leads it back to its member, unless the client has failed itself.
func (j *judgment) checkAffinity() {
	allLive := !j.isFatal() && !j.Is("who", "restarted")
	if !allLive || !j.hasCookieAffinity() {
		return
	}
	if !j.Is("rebalance", "off") {
		j.except("lost-affinity", "rebalancing") // the operator has put even load above affinity (reference/draining.md)
	}
	returning := only(j.clients, func(c *client) bool { return c.attempts[0].home != nil })
	returning = j.withoutExcused("member-without-address", returning, (*client).hasChangedMember, func(c *client) bool {
		return j.hasLostItsAddress(c.attempts[0].home)
	})
	returning = j.withoutExcused("relayed-backend", returning, (*client).hasChangedMember, j.mayHaveUsedBackendRelay)
	returning = j.withoutExcused("relay-retried", returning, (*client).hasChangedMember, j.wasRefusedAtHome)
	returning = j.withoutExcused("redirect-retried", returning, (*client).hasChangedMember, (*client).hasMissedHome)
	j.limit("lost-affinity", "returning users that have not failed get another member", 0, returning, (*client).hasChangedMember)
}

// mayHaveUsedBackendRelay reports whether c, or its user's previous visit, came while the ill member could reach its backend
// through another one (reference/backend-relay.md). The response then names that other member, whatever the cookie says.
func (j *judgment) mayHaveUsedBackendRelay(c *client) bool {
	if !j.Is("illness", "backend-refuses", "backend-silent") {
		return false
	}
	const returnTime = 13 * time.Second // 2 s for a probe, 10 s in which the direct path must work, and the next tick
	isDuringRelay := func(a *attempt) bool { return a.began > onset-maxWait && a.began < j.curedAt+returnTime }
	previous := c.previousVisit()
	if previous != nil && isDuringRelay(previous.latest()) {
		return true
	}
	return isDuringRelay(c.attempts[0])
}

// wasRefusedAtHome reports whether c was relayed to its member while that answered 503. The client has failed there, although
// it sees only the response of the next member that the relay tries (reference/balancer.md, "Exceptions").
func (j *judgment) wasRefusedAtHome(c *client) bool {
	a := c.attempts[0]
	return !j.isRedirected() && a.wasHomeDown && a.entry != a.home
}

// hasMissedHome reports whether c was redirected to its member, and could not connect there. The client has failed,
// although our library returns to the balancer without reporting a new attempt.
func (c *client) hasMissedHome() bool { return c.attempts[0].isHomeUnreachable }

// hasLostItsAddress reports whether the other members have no URL at which they could reach m and no one else.
func (j *judgment) hasLostItsAddress(m *member) bool {
	isOriginal := j.Is("illness", "clone") && m.index == 0
	return isOriginal || j.isIll(m.index) && j.Is("illness", "closed-port", "expired", "wrong-dns", "clone")
}

// hasChangedMember reports whether a visit has begun at another member than the user's previous one, without any failure.
func (c *client) hasChangedMember() bool {
	a := c.attempts[0]
	return a.home != nil && a.server != nil && a.server != a.home
}

// checkAttraction requires that a member whose illness the rule misses gains little from being empty.
func (j *judgment) checkAttraction() {
	if j.Is("traffic", "bursty") {
		j.except("attracted", "burst") // a burst is over before the bound on load can act
	}
	if j.hasOnePlace() {
		j.except("attracted", "one-client-address") // the one address may lead to the ill member
	}
	visitors := j.visitorsSince(j.settledAt)
	// A member's turn is its part of all new sessions, including those that a cookie has placed.
	regulars := count(j.clients, func(c *client) bool { return c.role == regular && c.arrival > j.settledAt })
	share, n := maxTurns/float64(j.size), float64(len(visitors))
	if j.hasCookieAffinity() {
		n += float64(regulars)
	}
	allowed := int(share*n + maxDeviations*math.Sqrt(n*share*(1-share)))
	j.limit("attracted", "late visitors are given to the ill member", allowed, visitors, func(c *client) bool {
		first := c.attempts[0]
		return first.server == nil || first.server == j.last()
	})
}
