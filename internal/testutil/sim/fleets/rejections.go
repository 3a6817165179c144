//go:build linux

package fleets

import (
	"slices"
	"time"
)

// The application rejects unwanted clients with 1011, as a broken backend does. So while the latest client of every healthy
// member is a rejected one, a gateway cannot tell the fleet from one in a shared outage. The manual says that a verdict does
// not age then, and that it can end. This file works out from the backends' records how long that delays the release of affinity.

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

// watchVerdictAge records the seconds in which rejections keep the verdict on the last member younger than affinityGrace.
func (f *fleet) watchVerdictAge() {
	if !f.Is("visits", "rejected") || !f.hasIllBackend() || !f.hasCookieAffinity() {
		return
	}
	var clock verdictClock
	for time.Sleep(time.Second); f.last().isIll && !f.isOver(); time.Sleep(time.Second) {
		_, isAvoided := f.avoids(f.members[0], f.last())
		clock.tick(f.now(), isAvoided, f.looksLikeOutage())
		if clock.age < affinityGrace && f.now() >= f.verdictAt+affinityGrace {
			f.extendedGrace = append(f.extendedGrace, f.now())
			f.w.Notef("rejections at the healthy members have kept the verdict's age at %v", clock.age)
		}
	}
}

// isInExtendedGrace reports whether a began while rejections delayed the release of affinity at some balancer.
func (f *fleet) isInExtendedGrace(a *attempt) bool {
	return slices.ContainsFunc(f.extendedGrace, func(at time.Duration) bool { return (a.began - at).Abs() <= newsTime })
}
