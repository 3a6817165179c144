//go:build linux

package fleets

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// The schedule, counted from the moment at which the first members have started.
const (
	onset    = 5 * time.Second
	recovery = onset + 10*time.Second // of a passing illness

	// A member that has recovered has this long to get its share again. Traffic is sparse meanwhile, to save real time.
	readmissionTime = time.Minute

	// Without a verdict, the cluster has this long to adapt, and is then measured for as long.
	unnoticedTime = 50 * time.Second

	// Visitors keep arriving for this long after the cluster has had its time to adapt.
	finalPeriod = 10 * time.Second
)

const (
	residentsPerMember = 10
	patience           = 20 * time.Second // of a visitor that has not got in

	sparseGap     = time.Second // between two visitors, on average
	steadyGap     = time.Second / 8
	burstSize     = 60 // visitors, within a second
	burstInterval = 14 * time.Second
)

// A plan is all that the control and the subject have in common.
type plan struct {
	scenario.Scenario
	size   int
	visits []visit       // in the order of arrival
	end    time.Duration // when the residents leave
}

// A visit is the part of a plan that concerns one client.
type visit struct {
	id         int
	arrival    time.Duration
	stay       time.Duration // of a visitor, from its first response
	isResident bool          // it connects before the onset, and stays to the end
	isRejected bool          // the application closes it with 1011
}

func newPlan(s scenario.Scenario) *plan {
	p := &plan{Scenario: s, size: number(s, "members")}
	switch {
	case p.isUnnoticed():
		p.end = p.lastChange() + 2*unnoticedTime
	case s.Is("course", "passing"):
		p.end = recovery + readmissionTime + finalPeriod
	case s.Is("traffic", "sparse") && s.Is("illness", "backend-fails", "firewall") && p.size <= 3:
		p.end = p.lastChange() + time.Duration(p.size)*learningVictims*sparseGap + 3*finalPeriod
	case s.Is("traffic", "sparse"):
		p.end = p.lastChange() + learningVisitors*sparseGap + 2*finalPeriod
	default:
		p.end = p.learnedAt() + finalPeriod
	}
	p.addResidents(residentsPerMember * p.size)
	p.addVisitors(rand.New(rand.NewPCG(s.Seed, 0)))
	return p
}

// learnedAt returns the time after which visitors are judged. Beside bad clients, or if its failures take seconds, a burst could
// have met a short outage of all members, so the cluster may learn from two (reference/balancer.md).
func (p *plan) learnedAt() time.Duration {
	isAmbiguous := p.Is("illness", "backend-silent") || p.hasIllBackend() && p.Is("visits", "rejected")
	if isAmbiguous && p.Is("traffic", "bursty") && p.Is("course", "lasting") {
		return p.lastChange() + learningTime + burstInterval + time.Second
	}
	return p.lastChange() + learningTime
}

// addResidents spreads n arrivals evenly over the middle of the time before the onset.
func (p *plan) addResidents(n int) {
	for i := range n {
		arrival := onset/5 + onset/2*time.Duration(i)/time.Duration(n)
		p.visits = append(p.visits, visit{id: len(p.visits), arrival: arrival, isResident: true})
	}
}

func (p *plan) addVisitors(r *rand.Rand) {
	for n, at := 0, onset; ; n++ {
		if at += p.gap(at, n, r); at >= p.end {
			return
		}
		v := visit{id: len(p.visits), arrival: at, isRejected: p.Is("visits", "rejected") && r.IntN(5) == 0}
		if !p.Is("visits", "short") {
			v.stay = scenario.Between(r, 2*time.Second, 8*time.Second) + p.dropsAfter()
		}
		p.visits = append(p.visits, v)
	}
}

// gap returns the time between visitor n and the one before it, which arrives at the given time.
func (p *plan) gap(at time.Duration, n int, r *rand.Rand) time.Duration {
	mean := sparseGap
	switch {
	case p.Is("course", "passing") && at > recovery && at < p.end-finalPeriod:
	case p.Is("traffic", "steady") && p.isUnnoticed():
		mean = 2 * steadyGap // to save real time
	case p.Is("traffic", "steady"):
		mean = steadyGap
	case p.Is("traffic", "bursty") && n == 0 && p.Is("course", "lasting"):
		return p.lastChange() - onset + time.Second // so that the cluster has visitors to learn from
	case p.Is("traffic", "bursty") && n > 0 && n%burstSize == 0:
		return burstInterval
	case p.Is("traffic", "bursty"):
		mean = time.Second / burstSize
	}
	return scenario.Between(r, 0, 2*mean)
}

// isAffected reports whether the scenario's illness, or its start or restart, concerns the member with index i.
func (p *plan) isAffected(i int) bool { return i == p.size-1 || p.Is("who", "all") }

// isIll reports whether the member with index i falls ill at the onset.
func (p *plan) isIll(i int) bool { return p.isAffected(i) && !p.Is("illness", "none") }

// number returns the value of a dimension whose values are numbers.
func number(s scenario.Scenario, dimension string) int {
	n, err := strconv.Atoi(s.Get(dimension))
	if err != nil {
		panic(err)
	}
	return n
}
