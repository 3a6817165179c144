//go:build linux

package fleets

import (
	"slices"
	"time"
)

// The application rejects unwanted clients with 1011, as a broken backend does. So while the latest client of every healthy
// member is a rejected one, a gateway cannot tell the fleet from one in a shared outage. The manual says that a verdict does
// not begin or age then, and that it can end. This file finds those seconds in the backends' records.

// apparentOutage names the exception for the clients that fail in those seconds.
const apparentOutage = "rejections-look-like-shared-outage"

// An admission is a backend's decision about one WebSocket.
type admission struct {
	at         time.Duration
	isRejected bool
}

// seemsToFail reports whether the application has rejected the latest client of m before the second of t, or the latest whose
// outcome has settled. Outcomes settle in order, and an accepted session takes successTime. A member counts by seconds, and
// one success outweighs the rejections of its second.
func (m *member) seemsToFail(t time.Duration) bool {
	t = t.Truncate(time.Second)
	var seconds []admission
	for _, a := range m.admissions {
		a.at = a.at.Truncate(time.Second)
		last := len(seconds) - 1
		switch {
		case a.at >= t, t-a.at >= verdictLifetime:
		case last < 0 || seconds[last].at != a.at:
			seconds = append(seconds, a)
		case !a.isRejected:
			seconds[last] = a
		}
	}
	firstOpen := slices.IndexFunc(seconds, func(a admission) bool { return !a.isRejected && t-a.at < successTime })
	if firstOpen > 0 && seconds[firstOpen-1].isRejected {
		return true
	}
	return len(seconds) > 0 && seconds[len(seconds)-1].isRejected
}

// looksLikeOutage reports whether every healthy member seems to fail, now or in its report of a second ago.
func (f *fleet) looksLikeOutage() bool {
	now := f.now()
	return !slices.ContainsFunc(f.members, func(m *member) bool {
		return !m.isIll && !m.seemsToFail(now) && !m.seemsToFail(now-time.Second)
	})
}

// A verdictClock measures the age of a verdict as the manual defines it.
type verdictClock struct {
	age         time.Duration
	outageUntil time.Duration // until when a balancer may still act on the latest apparent outage
	hasEnded    bool          // an apparent outage has ended the verdict, and no new one has begun
}

// tick advances the clock by the second that ends at now. The clock restarts when an apparent outage ends the verdict, and
// again with the next verdict. It runs between the two, so a verdict that never returns is still a finding.
func (c *verdictClock) tick(now time.Duration, isAvoided, looksLikeOutage bool) {
	if looksLikeOutage {
		c.outageUntil = now + newsTime
	} else {
		c.age += time.Second
	}
	switch {
	case c.hasEnded && isAvoided:
		c.age, c.hasEnded = 0, false
	case !c.hasEnded && !isAvoided && now <= c.outageUntil:
		c.age, c.hasEnded = 0, true
	}
}

// watchRejections records the seconds in which an apparent outage keeps the last member from being avoided, and those in
// which it keeps the verdict younger than affinityGrace. After such an outage, balancers have learningTime for a new verdict.
func (f *fleet) watchRejections() {
	if !f.Is("visits", "rejected") || !f.showsInClients() || f.Is("who", "all") {
		return
	}
	var clock verdictClock
	var learnsUntil time.Duration
	for time.Sleep(time.Second); f.last().isIll; time.Sleep(time.Second) {
		now, looksLikeOutage := f.now(), f.looksLikeOutage()
		if looksLikeOutage {
			learnsUntil = now + learningTime
		}
		isAvoided := f.isAvoidedByAll(f.last())
		if !isAvoided && now <= learnsUntil {
			f.withoutVerdict = append(f.withoutVerdict, now)
			f.w.Notef("rejections at the healthy members keep %s from being avoided", f.last().name)
		}
		if f.verdictAt == 0 || now <= f.verdictAt {
			continue
		}
		clock.tick(now, isAvoided, looksLikeOutage)
		if clock.age < affinityGrace && now >= f.verdictAt+affinityGrace {
			f.extendedGrace = append(f.extendedGrace, now)
			f.w.Notef("rejections at the healthy members have kept the verdict's age at %v", clock.age)
		}
	}
}

func (f *fleet) isAvoidedByAll(m *member) bool {
	for _, viewer := range f.members {
		if _, ok := f.avoids(viewer, m); !ok {
			return false
		}
	}
	return true
}

// A period is a set of seconds, each given by the time at which it was sampled.
type period []time.Duration

// includes reports whether a began in p, give or take the time by which balancers differ.
func (p period) includes(a *attempt) bool {
	return slices.ContainsFunc(p, func(at time.Duration) bool { return (a.began - at).Abs() <= newsTime })
}

// arrivedWithoutVerdict reports whether c made its first attempt while an apparent outage kept the ill member in use.
func (f *fleet) arrivedWithoutVerdict(c *client) bool {
	return f.withoutVerdict.includes(c.attempts[0])
}

// leftWithoutVerdict reports the same of its last two attempts. Its departure may have cut the last one short.
func (f *fleet) leftWithoutVerdict(c *client) bool {
	return slices.ContainsFunc(c.attempts[max(len(c.attempts)-2, 0):], f.withoutVerdict.includes)
}
