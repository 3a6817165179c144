package balance

import (
	"math"
	"slices"
	"time"
)

// A member that fails its clients is empty, which load takes for room. A verdict ends that. This file is for the members that
// get none: those that still serve a few clients, and those of releases that report no outcomes.

// checkEmptiness follows a load sample of m, and has the mean take its place if it misleads. Held lock: mu.
func (d *Directory) checkEmptiness(m *member) {
	const decay = 0.9
	drawn := m.load.drawn.Load()
	m.lately, m.drawn = decay*m.lately+float64(drawn-m.drawn), drawn
	keepsNobody := m.keepsNobodyBeside(d.members[d.o.SelfID])
	m.load.keepsNobody.Store(keepsNobody)
	m.load.isMisleading = keepsNobody || slices.ContainsFunc(m.targets, func(t *Target) bool { return t.sessions.isPoor })
	if m.load.isMisleading {
		m.load.sampled.Store(math.MinInt64)
	}
}

// keepsNobodyBeside reports whether m runs a release without outcomes, and loses the clients that self keeps. It then gets no
// more, so only clients of its own can clear it. On a busy machine, a few of those linger although they have failed.
func (m *member) keepsNobodyBeside(self *member) bool {
	switch {
	case self == nil, !self.reportsOutcomes(), !self.keepsClients(), m.reportsOutcomes():
		return false
	case m.load.keepsNobody.Load():
		return !m.keepsClients() || float64(m.load.conns.Load()) < keptShare*float64(self.load.conns.Load())/2
	}
	return !m.keepsClients() && keptShare*m.lately >= minKept
}

// A member keeps its clients if it has minKept, and keptShare of those that this balancer has lately sent there.
const minKept, keptShare = 2, 0.25

func (m *member) keepsClients() bool {
	return float64(m.load.conns.Load()) >= max(keptShare*m.lately, minKept)
}

func (m *member) reportsOutcomes() bool {
	return slices.ContainsFunc(m.targets, func(t *Target) bool { return t.sessions.isReported.Load() })
}

// markPoor marks the records whose share of successful clients is less than half of the best. That takes no client away
// from a member, so it needs less evidence than a verdict. Held lock: mu.
func markPoor(peers []*record, now time.Time) {
	const minClients = 6
	best := 0.0
	for _, r := range peers {
		if share, _ := r.estimate.Share(); r.estimate.Successes >= minClients {
			best = max(best, share)
		}
	}
	for _, r := range peers {
		share, _ := r.estimate.Share()
		r.isPoor = r.estimate.Failures >= minClients && share < best/2 && now.Sub(r.trial.since) < doubtTime // without clients, it could not recover
	}
}
