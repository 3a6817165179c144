package upstream

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A probeRequest is the reason for a probe outside the regular schedule; see [Backend.Evaluate].
type probeRequest uint8

const (
	noRequest    probeRequest = iota
	checkLatency              // measure how long the probe takes, and ignore its result
	checkHealth
)

// A probeResult is one finished probe.
type probeResult struct {
	why        probeRequest
	generation int // probeState.generation when the probe began; if that has changed, a success does not mark the endpoint up
	began      time.Time
	err        error
}

// probe runs one health check of e, and records and returns the result. generation is e.probe.generation at its start.
func (h *healthChecker) probe(e *Endpoint, generation int, why probeRequest) error {
	r := probeResult{why: why, generation: generation, began: time.Now()}
	r.err = h.callProbe(e, h.probeTimeout(e))
	if h.ctx.Err() != nil {
		return r.err
	}
	return h.record(e, r)
}

// probeInParallel runs a short extra probe of e while the connect of the regular probe seems to hang. The kernel
// retransmits a SYN with exponential backoff, so the regular probe may notice a recovered host seconds late. A failure
// of the extra probe is ignored, since the backend may only be slow.
func (h *healthChecker) probeInParallel(e *Endpoint, generation int) {
	r := probeResult{generation: generation, began: time.Now()}
	switch err := h.callProbe(e, min(cmp.Or(h.pool().o.ProbeTimeout, minBackoff), minBackoff)); {
	case h.ctx.Err() != nil:
	case err == nil:
		_ = h.record(e, r)
	case errors.Is(err, ErrNoResponse): // the server listens, and further probes would only add to its work
		e.lastConnect.store(accepted)
	}
}

type routineKey struct{}

// IsRoutineProbe reports whether ctx is that of a scheduled probe of an endpoint that is up, so that a pass changes
// nothing.
func IsRoutineProbe(ctx context.Context) bool { return ctx.Value(routineKey{}) != nil }

func (h *healthChecker) callProbe(e *Endpoint, timeout time.Duration) error {
	ctx, cancel := runclock.WithTimeout(h.ctx, timeout)
	defer cancel()
	if !e.isDown() && !e.untested.Load() {
		ctx = context.WithValue(ctx, routineKey{}, true)
	}
	return e.Backend.Probe(ctx, e.Addr)
}

// record applies the result of a probe to the state, the statistics and the schedule of e. It returns why e has not
// passed.
func (h *healthChecker) record(e *Endpoint, r probeResult) error {
	defer h.changed()
	p, s, err := h.pool(), &e.probe, r.err
	h.mu.Lock()
	overtaken := err != nil && r.began.Before(s.passed) // a later probe has succeeded; see Backend.Recheck
	if err == nil {
		s.passed = time.Now()
	}
	h.mu.Unlock()
	inconclusive := overtaken || outage.Exhausted(err) || e.timedOutUnderLoad(err, r.began)
	if !inconclusive {
		if streak := h.countStreak(e, err); streak > 0 {
			return h.recordBelowThreshold(e, r, streak)
		}
		e.Backend.recordProbe(e, err, r.why, time.Since(r.began))
	}
	if err != nil && !inconclusive && p.o.ActiveChecks && p.o.Resolver != nil {
		p.o.Resolver.Unreachable(e.Addr.Addr()) // repeat the DNS lookup: the address may now belong to another server
	}
	// Only the URL of an active check has to respond in time. Any other URL may be a long poll.
	mayBeLongPoll := errors.Is(err, ErrNoResponse) && !p.o.ActiveChecks
	reachable := err == nil || mayBeLongPoll || p.toleratesProbe(e, err)
	// Latency probes do not back off, or the alarm for a slow backend would expire between them.
	isLatencyProbe := reachable && r.why == checkLatency
	e.isUnused.Store(!reachable && e.isInUnusedFamily())

	h.mu.Lock()
	isCurrent := s.finish(r)
	isEarly := isCurrent && r.began.Before(s.next) && e.isDown() && p.Waiting() == 0
	switch {
	case isEarly && !reachable: // early probes leave the backoff as it is
	case err != nil && !isLatencyProbe:
		s.next = s.last.Add(p.backoffAfter(s.failures))
		s.failures++
	case isCurrent && p.isRelayEngaged(): // probe often, to learn whether the direct path is stable again
		s.failures, s.next = 0, s.last.Add(min(minBackoff, p.probeInterval()))
	case isCurrent:
		s.failures, s.next = 0, s.last.Add(p.probeInterval())
	}
	if !reachable && !inconclusive {
		result := connectResultOf(err)
		e.lastConnect.store(result)
		if result == unanswered && !p.o.ActiveChecks {
			p.suspect(e, r.began)
		}
		e.apply(probeFailed)
	}
	h.mu.Unlock()

	if p := h.pool(); p.o.ActiveChecks && !inconclusive { // a reload may have turned active checks off meanwhile
		p.recordCheck(e, err)
	}
	if reachable && isCurrent {
		h.markUp(e)
	}
	return err
}

// finish records the end of a probe. It reports false if the result is outdated: markDown has marked the endpoint down
// meanwhile, and has scheduled the next probe. The caller must hold healthChecker.mu.
func (s *probeState) finish(r probeResult) (isCurrent bool) {
	s.inFlight, s.requested, s.last = false, noRequest, time.Now()
	return s.generation == r.generation
}
