package upstream

import (
	"fmt"
	"time"
)

// Options.ProbeFailures and Options.ProbePasses say how many active checks in a row it takes to change the state of an
// endpoint. They apply only to what the checks have found. A client's failed connection still takes an endpoint out at
// once, and one passed check then brings it back, unless a check has failed in between. The first check of a new endpoint
// decides alone.

// countStreak counts the result of a probe of e. It returns the length of the streak if that is still too short to change
// the state of e, and 0 if the result takes effect.
func (h *healthChecker) countStreak(e *Endpoint, err error) (streak int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	o, s, threshold := &h.pool().o, &e.probe, 0
	switch {
	case !o.ActiveChecks:
	case err == nil && e.failure.Load() != nil:
		threshold = o.ProbePasses
	case err != nil && !e.isDown() && !e.untested.Load() && !s.passed.IsZero():
		threshold = o.ProbeFailures
	}
	if s.streak++; s.streak >= threshold {
		s.streak = 0
	}
	return s.streak
}

// recordBelowThreshold schedules the next check of e after one that has left its state alone, and returns why e has not
// passed. The result stays out of the statistics, which would raise or end an alarm.
func (h *healthChecker) recordBelowThreshold(e *Endpoint, r probeResult, streak int) error {
	p, s := h.pool(), &e.probe
	h.mu.Lock()
	if s.finish(r) {
		s.failures, s.next = 0, s.last.Add(p.probeInterval())
	}
	h.mu.Unlock()
	if r.err != nil {
		return r.err
	}
	err := BadResponse(fmt.Sprintf("it has passed only %d of %d health checks in a row", streak, p.o.ProbePasses))
	e.lastConnect.store(accepted)
	if before := e.failure.Load(); before != nil {
		e.failure.CompareAndSwap(before, &checkFailure{err, before.since})
	}
	return err
}

// notePassed records that e was passing its checks before a binary upgrade, so that its next check is not its first.
func (h *healthChecker) notePassed(e *Endpoint) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.probe.passed = time.Now()
}
