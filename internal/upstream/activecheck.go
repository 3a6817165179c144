package upstream

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// ErrUnhealthy is returned for a client that arrives while all backends fail their active health checks; see
// Options.RefuseUnhealthy.
const ErrUnhealthy = outage.Unavailable("all backends fail their health checks")

// A BadResponse is the error of a health probe to which the server has sent an unsuccessful response.
type BadResponse string

// Error returns what was wrong with the response to the health probe.
func (r BadResponse) Error() string { return string(r) }

// A checkFailure records why an endpoint fails its active health check. Only a successful probe clears it, since a
// server may keep serving clients while its health URL asks to be taken out of rotation. Both routing and status
// reports read it. It is immutable.
type checkFailure struct {
	err   error // the error of the latest probe
	since time.Time
}

// hasConnected reports whether the probe has reached the server, so that clients can too.
func (f *checkFailure) hasConnected() bool {
	var bad BadResponse
	return errors.As(f.err, &bad) || errors.Is(f.err, ErrNoResponse)
}

// recordCheck stores the result of an active health check of e, and logs when e starts or stops failing.
func (p *Pool) recordCheck(e *Endpoint, err error) {
	before := e.failure.Load()
	attrs := []any{"backend", e.Backend.Stats.Summary().URI, "addr", unixsock.Format(e.Addr)}
	switch {
	case err != nil && before != nil:
		e.failure.Store(&checkFailure{err, before.since})
	case err != nil:
		e.failure.Store(&checkFailure{err, time.Now()})
		p.log.Warn("health check failed", append(attrs, "reason", outage.Reason(err))...)
	case before != nil:
		e.failure.Store(nil)
		p.log.Info("health check passed", append(attrs, "after", outage.FormatElapsed(before.since))...)
	}
	if e.untested.Swap(false) {
		e.rerank()
		p.noteRoutingChange()
	}
}

// forgetChecks drops the results of active health checks after a reload has switched them off. Each endpoint that was
// failing is probed once more, so that it can be marked up again.
func (p *Pool) forgetChecks() {
	for _, e := range p.resolved.Load().all() {
		e.untested.Store(false)
		if e.failure.Swap(nil) != nil {
			p.health.request(checkHealth, e)
		}
	}
}

// failedCheck returns a failure if all addresses of the backend fail their active checks, and nil otherwise.
func (b *Backend) failedCheck() (failure *checkFailure) {
	if b.pool == nil || !b.pool.o.ActiveChecks {
		return nil
	}
	for _, e := range b.endpoints() {
		f := e.failure.Load()
		if f == nil {
			return nil
		}
		if failure == nil || !failure.hasConnected() { // prefer the failure of an address that responded, since localhost often refuses one IP family
			failure = f
		}
	}
	return failure
}

// Up reports whether the backend passes its active check, if it has one, and has not failed since it last worked.
func (b *Backend) Up() bool { return b.Stats.Up() && b.failedCheck() == nil }

// Summary returns a copy of the backend's connection and probe statistics. Its Up field also reflects the active health
// check.
func (b *Backend) Summary() outage.Summary {
	f := b.Stats.Summary()
	f.Up = b.Up()
	return f
}

// Untested reports whether the backend is new, and is avoided until its first active health check has finished.
func (b *Backend) Untested() bool {
	if b.pool == nil {
		return false
	}
	endpoints := b.endpoints()
	return len(endpoints) > 0 && !slices.ContainsFunc(endpoints, func(e *Endpoint) bool { return !e.untested.Load() })
}

// refuses reports whether the pool must not use e even when no other endpoint is left.
func (p *Pool) refuses(e *Endpoint) bool { return p.o.RefuseUnhealthy && e.failure.Load() != nil }

// Options.ProbeFailures and Options.ProbePasses say how many consecutive active health checks it takes to change the
// state of an endpoint. These thresholds apply only to the results of checks. A client's failed connection still marks
// an endpoint down at once, and one passed check then marks it up again, unless a check has failed in between. The
// first check of a new endpoint takes effect regardless of the thresholds.

// countStreak counts the consecutive health checks of e that contradict its current state. It returns that count while
// it is below the threshold for marking e up or down, and 0 once the result of the check takes effect.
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

// recordBelowThreshold handles a health check whose result does not change the state of e yet, because too few
// consecutive checks agree. It schedules the next check, and returns why e has not passed. The result is left out of
// the statistics, where it would raise or clear an alarm.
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
	h.noteOutageEnd()
	e.lastConnect.store(accepted)
	if before := e.failure.Load(); before != nil {
		e.failure.CompareAndSwap(before, &checkFailure{err, before.since})
	}
	return err
}

// notePassed records that e was passing its health checks before a binary upgrade, so that one failed check afterwards
// does not bypass Options.ProbeFailures.
func (h *healthChecker) notePassed(e *Endpoint) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.probe.passed = time.Now()
}
