package upstream

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/monotonic"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A healthChecker marks the endpoints of a service down and up, and schedules the probes of the active pool. Its
// goroutine runs only while there is something to probe.
type healthChecker struct {
	state  *State
	tasks  sync.WaitGroup
	demand atomicEnum[demand]

	outageEnded atomic.Int64 // when the latest outage of all endpoints ended, in monotonic nanoseconds

	mu          sync.Mutex // guards the fields below, and the probeState of each endpoint
	ctx         context.Context
	cancel      context.CancelFunc
	wakeup      chan struct{}
	running     bool
	restored    bool      // the pool's availability was restored after a binary upgrade
	unavailable bool      // all endpoints are down, as last reported to Options.OnAvailability
	lastClient  time.Time // when the service was last seen to have a client

	watched map[netip.AddrPort]*outage.Watches // the addresses that the checker watches, and where it has joined
}

func (h *healthChecker) pool() *Pool { return h.state.active.Load() }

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
		notify(false) // report the outage now, or clients would be accepted until the first probe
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
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watchOnly(nil)
}

// markDown takes e out of rotation because of event, and schedules its first probe after delay.
func (h *healthChecker) markDown(e *Endpoint, event healthEvent, delay time.Duration) {
	if e.IsRelayed() {
		h.state.relays.penalize(e, refusalPenalty)
		return
	}
	if e.Backend.Probe == nil || !e.apply(event) {
		return
	}
	now, s := time.Now(), &e.probe
	h.mu.Lock()
	if now.Sub(s.upSince) < minBackoff { // avoid flapping when probes succeed but clients fail
		delay = minBackoff
	}
	s.next, s.failures, s.streak = now.Add(min(delay, h.pool().o.MaxBackoff)), 0, 0
	s.generation++
	h.mu.Unlock()
	h.changed()
}

// markUp puts e back into rotation.
func (h *healthChecker) markUp(e *Endpoint) {
	if !e.isDown() {
		return
	}
	p := h.pool()
	h.noteOutageEnd()
	if p.hasStickyClients() {
		p.retestIfAllDown()
	}
	h.mu.Lock()
	e.probe.upSince = time.Now()
	h.mu.Unlock()
	if e.state.load().isConfirmed() {
		e.noteReturn()
	}
	e.beginSlowStart()
	e.apply(recovered)
	e.suspectedUntil.Store(0)
	if e.lastConnect.swap(accepted) == unanswered { // count this as a connect, so that older dials do not mark e down again when they time out
		e.noteConnected()
	}
	p.o.Watches.Recovered(e.Addr)
	h.state.noteRoutingChange()
	h.changed()
}

// noteOutageEnd is called when an endpoint that is down responds again. If all are down, that begins a storm.
func (h *healthChecker) noteOutageEnd() {
	if !h.pool().Healthy() {
		now := monotonic.Now()
		h.outageEnded.Store(now)
		h.state.stormUntil.Store(now + int64(stormTime))
	}
}

// changed wakes the health checker and rechecks the wait queue after the health of an endpoint has changed.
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

// wakeUnlessIdle is like wake, but starts no goroutine if there is nothing to probe. That matters because a
// configuration may have thousands of pools.
func (h *healthChecker) wakeUnlessIdle() {
	if !h.isIdle() {
		h.wake()
	}
}

// isIdle reports whether the checker's goroutine is not running, and would have nothing to probe or report.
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
		h.batchWakeups()
	}
}

// batchWakeups sleeps briefly in a large pool, to batch wake-ups. Otherwise each finished probe would cause a scan of
// all endpoints, which takes quadratic time.
func (h *healthChecker) batchWakeups() {
	const perEndpoint = 20 * time.Microsecond // far longer than scanning one endpoint takes, so that scans use little CPU
	if n := len(h.pool().resolved.Load().candidates); n >= minIndexed {
		tasks.Pause(h.ctx, min(time.Duration(n)*perEndpoint, fastInterval))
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
	case !p.IsActive(): // a reload is in progress, and will wake the checker again
	case slices.ContainsFunc(endpoints, func(e *Endpoint) bool { return !e.isDown() && !h.isUntested(e) }):
		h.unavailable = false
	case !slices.ContainsFunc(endpoints, func(e *Endpoint) bool { return !e.state.load().isConfirmed() }):
		h.unavailable = true
	}
	is := h.unavailable
	h.mu.Unlock()
	if is != was {
		notify(!is)
	}
}

// resetAvailability makes the pool count as available until probes show otherwise.
func (h *healthChecker) resetAvailability() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.restored, h.unavailable = false, false
}

// isUntested reports whether e counts as up only because nothing is known about it yet.
func (h *healthChecker) isUntested(e *Endpoint) bool { return !h.restored && e.probe.last.IsZero() }

// probesWhenIdle reports whether the pool's endpoints must be probed even while the service has no clients.
func (h *healthChecker) probesWhenIdle() bool {
	return h.pool().o.OnAvailability != nil || h.pool().monitored.Load()
}

// needsProbe reports whether e should be probed. If it is a pool's only endpoint, clients try it even while it is down,
// so it usually needs no probe.
func (h *healthChecker) needsProbe(e *Endpoint, isOnly bool) bool {
	switch {
	case e.Backend.Probe == nil:
		return false
	case h.pool().o.ActiveChecks || e.probe.requested != noRequest || h.pool().isRelayEngaged() || e.isInCrashLoop():
		return true
	case e.isDown():
		return !isOnly || h.pool().peers != nil || h.probesWhenIdle() || h.pool().Waiting() > 0
	}
	if h.pool().monitored.Load() && e.probe.last.IsZero() {
		return true
	}
	return h.probesWhenIdle() && h.isUntested(e)
}
