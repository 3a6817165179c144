package upstream

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/backoff"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

const (
	probeTimeout      = 10 * time.Second
	healthyInterval   = 5 * time.Second        // the least time between probes of an endpoint that is up
	minBackoff        = time.Second            // the initial time between probes of an endpoint that is down; it doubles
	defaultMaxBackoff = 15 * time.Second       // the default cap on that backoff
	monitoredBackoff  = 2 * time.Second        // the cap on the probe backoff while the pool is monitored, relays, or refuses clients
	waitersBackoff    = 250 * time.Millisecond // the cap on the probe backoff while clients wait for a backend
)

// A healthChecker marks the endpoints of a service down and up, and schedules the probes of the active pool. Its
// goroutine runs only while there is something to probe.
type healthChecker struct {
	state *State
	tasks sync.WaitGroup

	mu          sync.Mutex // guards what follows, and the probeState of each endpoint
	ctx         context.Context
	cancel      context.CancelFunc
	wakeup      chan struct{}
	running     bool
	restored    bool // the pool's availability was restored after a binary upgrade
	unavailable bool // all endpoints are down, as last reported to Options.OnAvailability
}

func (h *healthChecker) pool() *Pool { return h.state.active.Load() }

// A probeState is the probe schedule of one endpoint.
type probeState struct {
	last, next time.Time
	failures   int // the number of consecutive failed probes
	upSince    time.Time
	passed     time.Time // when a probe last succeeded
	generation int       // incremented when the endpoint is marked down, so that an older probe cannot mark it up
	requested  probeRequest
	inFlight   bool
	confirmed  bool // a probe has failed since the endpoint was marked down
}

// A probeRequest is the reason for a probe outside the regular schedule; see [Backend.Evaluate].
type probeRequest uint8

const (
	noRequest    probeRequest = iota
	checkLatency              // measure how long the probe takes, and ignore its result
	checkHealth
)

func (h *healthChecker) start() {
	h.mu.Lock()
	isFirst := h.ctx == nil
	if isFirst {
		h.ctx, h.cancel = context.WithCancel(context.Background())
		h.wakeup = make(chan struct{}, 1)
	}
	unavailable := h.unavailable
	h.mu.Unlock()
	if notify := h.pool().o.OnAvailability; isFirst && unavailable && notify != nil {
		notify(false) // at once, or clients would be let in for a moment
	}
	h.wakeUnlessIdle()
}

func (h *healthChecker) stop() {
	h.mu.Lock()
	if h.cancel != nil {
		h.cancel()
	}
	h.mu.Unlock()
	h.tasks.Wait()
}

// markDown takes e out of rotation. Its first probe comes after delay.
func (h *healthChecker) markDown(e *Endpoint, delay time.Duration) {
	if e.IsRelayed() {
		h.state.relays.penalize(e, refusalPenalty)
		return
	}
	if e.Backend.Probe == nil || e.down.Swap(true) {
		return
	}
	e.rerank()
	now, s := time.Now(), &e.probe
	h.mu.Lock()
	if now.Sub(s.upSince) < minBackoff { // avoid flapping when probes succeed but clients fail
		delay = minBackoff
	}
	s.next, s.failures, s.confirmed = now.Add(min(delay, h.pool().o.MaxBackoff)), 0, false
	s.generation++
	h.mu.Unlock()
	h.changed()
}

// markUp puts e back into rotation, with a slow start.
func (h *healthChecker) markUp(e *Endpoint) {
	if !e.down.Load() {
		return
	}
	if p := h.pool(); p.hasStickyClients() {
		p.retestIfAllDown()
	}
	h.mu.Lock()
	e.probe.upSince = time.Now()
	h.mu.Unlock()
	e.beginSlowStart()
	e.setDown(false)
	e.suspectedUntil.Store(0)
	if e.unanswered.Load() { // the dials that still hang may time out before the kernel repeats their SYN
		e.noteConnected()
	}
	e.responds.Store(false)
	e.refusesAll.Store(false)
	h.state.noteRoutingChange()
	h.changed()
}

// changed tells the checker and the waiters that the health of an endpoint has changed.
func (h *healthChecker) changed() {
	h.wake()
	h.state.queue.dispatch()
}

// request schedules one probe of each endpoint, as soon as its backoff allows.
func (h *healthChecker) request(why probeRequest, endpoints ...*Endpoint) {
	h.mu.Lock()
	for _, e := range endpoints {
		e.probe.requested = max(e.probe.requested, why)
	}
	h.mu.Unlock()
	h.wake()
}

// wake makes the checker's goroutine look for due probes, and starts it if necessary.
func (h *healthChecker) wake() {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.ctx == nil || h.ctx.Err() != nil:
	case !h.running:
		h.running = true
		h.tasks.Go(h.run)
	default:
		select {
		case h.wakeup <- struct{}{}:
		default:
		}
	}
}

// wakeUnlessIdle is wake, but starts no goroutine that would end at once. A start or a reload may have thousands of pools.
func (h *healthChecker) wakeUnlessIdle() {
	if !h.isIdle() {
		h.wake()
	}
}

// isIdle reports whether the goroutine is not running, and would have nothing to probe or report.
func (h *healthChecker) isIdle() bool {
	r := h.pool().current()
	h.mu.Lock()
	defer h.mu.Unlock()
	hasOmitted := len(r.candidates) > len(r.endpoints)
	if h.running || hasOmitted || h.probesWhenIdle() || h.pool().o.ActiveChecks {
		return false
	}
	return !slices.ContainsFunc(r.endpoints, func(e *Endpoint) bool { return h.needsProbe(e, false) })
}

func (h *healthChecker) run() {
	for h.ctx.Err() == nil {
		h.reportAvailability()
		sleep := h.startProbes()
		if sleep == 0 {
			return
		}
		select {
		case <-h.ctx.Done():
		case <-h.wakeup:
		case <-time.After(sleep):
		}
		h.gatherEvents()
	}
}

// gatherEvents sleeps briefly in a large pool, to batch wake-ups. Otherwise each finished probe would cause a scan of all
// endpoints, which takes quadratic time.
func (h *healthChecker) gatherEvents() {
	const perEndpoint = 20 * time.Microsecond
	if n := len(h.pool().resolved.Load().candidates); n >= minIndexed {
		select {
		case <-h.ctx.Done():
		case <-time.After(min(time.Duration(n)*perEndpoint, waitersBackoff)):
		}
	}
}

// reportAvailability calls Options.OnAvailability if an endpoint is known to be up again, or if probes have confirmed
// that all are down.
func (h *healthChecker) reportAvailability() {
	p := h.pool()
	notify, endpoints := p.o.OnAvailability, p.Endpoints()
	if notify == nil {
		return
	}
	h.mu.Lock()
	was := h.unavailable
	switch {
	case !p.IsActive(): // the reload wakes the goroutine again
	case slices.ContainsFunc(endpoints, func(e *Endpoint) bool { return !e.down.Load() && !h.isUntested(e) }):
		h.unavailable = false
	case !slices.ContainsFunc(endpoints, func(e *Endpoint) bool { return !e.down.Load() || !e.probe.confirmed }):
		h.unavailable = true
	}
	is := h.unavailable
	h.mu.Unlock()
	if is != was {
		notify(!is)
	}
}

// resetAvailability has the pool count as available until probes show otherwise.
func (h *healthChecker) resetAvailability() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.restored, h.unavailable = false, false
}

// isUntested reports whether e counts as up only because nothing is known about it yet.
func (h *healthChecker) isUntested(e *Endpoint) bool { return !h.restored && e.probe.last.IsZero() }

// probesWhenIdle reports whether the health of the pool must be known while no clients come.
func (h *healthChecker) probesWhenIdle() bool {
	return h.pool().o.OnAvailability != nil || h.pool().monitored.Load()
}

// needsProbe reports whether e should be probed. If it is a pool's only endpoint, clients try it even while it is down, so
// it usually needs no probe.
func (h *healthChecker) needsProbe(e *Endpoint, isOnly bool) bool {
	switch {
	case e.Backend.Probe == nil:
		return false
	case h.pool().o.ActiveChecks || e.probe.requested != noRequest || h.pool().isRelayEngaged():
		return true
	case e.down.Load():
		return !isOnly || h.pool().peers != nil || h.probesWhenIdle() || h.pool().Waiting() > 0
	}
	if h.pool().monitored.Load() && e.probe.last.IsZero() {
		return true
	}
	return h.probesWhenIdle() && h.isUntested(e)
}

// startProbes starts the probes that are due, and returns the time until the next. After 0, the goroutine must end.
func (h *healthChecker) startProbes() (sleep time.Duration) {
	r := h.pool().current()
	endpoints := r.candidates
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, e := range endpoints {
		s := &e.probe
		if isOmitted := !r.isListed(i) && e.Backend.canVerify(); !isOmitted && !h.needsProbe(e, len(endpoints) == 1) {
			continue
		}
		left := time.Until(s.next)
		if s.confirmed && e.down.Load() && h.pool().Waiting() > 0 {
			left = min(left, time.Until(s.last.Add(waitersBackoff)))
		}
		if left <= 0 && !s.inFlight {
			s.inFlight = true
			before := *s
			h.tasks.Go(func() { _ = h.probe(e, before.generation, before.requested) })
		}
		if s.inFlight {
			left = probeTimeout // a probe that finishes sooner wakes the goroutine
		}
		if sleep == 0 || left < sleep {
			sleep = left
		}
	}
	switch {
	case sleep > 0:
	case len(h.wakeup) > 0: // something has changed since reportAvailability
		sleep = resolveInterval
	case len(endpoints) > 0:
	case h.probesWhenIdle(), h.pool().o.ActiveChecks: // a name may resolve later
		sleep = resolveInterval
	}
	h.running = sleep > 0
	return sleep
}

// probe runs one health check of e, and records and returns the result. why is the reason for the check. generation is
// e.probe.generation at its start: if that has changed, e has failed again meanwhile, and a success does not mark it up.
func (h *healthChecker) probe(e *Endpoint, generation int, why probeRequest) error {
	began := time.Now()
	ctx, cancel := runclock.WithTimeout(h.ctx, probeTimeout)
	err := e.Backend.Probe(ctx, e.Addr)
	cancel()
	if h.ctx.Err() != nil {
		return err
	}
	h.mu.Lock()
	overtaken := err != nil && began.Before(e.probe.passed) // a later probe has succeeded; see Backend.Recheck
	if err == nil {
		e.probe.passed = time.Now()
	}
	h.mu.Unlock()
	inconclusive := overtaken || outage.Exhausted(err) || e.isCrowdedOut(err, began)
	if !inconclusive {
		e.Backend.recordProbe(e, err, why, time.Since(began))
	}
	if p := h.pool(); err != nil && !inconclusive && p.o.ActiveChecks && p.o.Resolver != nil {
		p.o.Resolver.Unreachable(e.Addr.Addr()) // another server may have got the address
	}
	// Only the URL of an active check has to respond in time. Any other URL may be a long poll.
	mayBeLongPoll := errors.Is(err, ErrNoResponse) && !h.pool().o.ActiveChecks
	reachable := err == nil || mayBeLongPoll || h.pool().toleratesProbe(e, err)
	// Latency probes do not back off, or the alarm for a slow backend would expire between them.
	isLatencyProbe := reachable && why == checkLatency

	h.mu.Lock()
	s := &e.probe
	s.inFlight, s.requested, s.last = false, noRequest, time.Now()
	isCurrent := s.generation == generation // otherwise a client has failed meanwhile, and markDown has set the next probe
	switch {
	case err != nil && !isLatencyProbe:
		s.next = s.last.Add(backoff.Exponential(minBackoff, h.maxBackoff(), s.failures))
		s.failures++
	case isCurrent && h.pool().isRelayEngaged(): // probe often, to learn whether the direct path is stable again
		s.failures, s.next = 0, s.last.Add(minBackoff)
	case isCurrent:
		s.failures, s.next = 0, s.last.Add(healthyInterval)
	}
	if !reachable && !inconclusive {
		timedOut := isConnectTimeout(err)
		e.unanswered.Store(timedOut)
		if timedOut && !h.pool().o.ActiveChecks {
			h.pool().suspect(e, began)
		}
		s.confirmed = true
		e.responds.Store(false)
		e.setDown(true)
	}
	h.mu.Unlock()

	if p := h.pool(); p.o.ActiveChecks && !inconclusive {
		p.recordCheck(e, err)
	}
	if reachable && isCurrent {
		h.markUp(e)
	}
	h.changed()
	return err
}

func (h *healthChecker) maxBackoff() time.Duration {
	if h.pool().monitored.Load() || h.pool().o.RefuseUnhealthy || h.pool().isRelayEngaged() {
		return min(h.pool().o.MaxBackoff, monitoredBackoff)
	}
	return h.pool().o.MaxBackoff
}
