package upstream

import (
	"cmp"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/util/backoff"
	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// An endpoint that is down is probed with an exponential backoff. But long-lived connections stay where they land, so a
// backend that restarts must be found before its clients have all gone elsewhere. For restartWindow after an endpoint has
// gone down, and while the service has clients, it is therefore probed at a short, fixed interval.

const (
	// defaultProbeInterval is the time between probes of an endpoint that is up. It bounds how long a broken backend
	// keeps its clients, and adds only a dozen lines a minute to a backend's log.
	defaultProbeInterval = 5 * time.Second
	// defaultProbeTimeout lets a probe survive three lost SYNs, or a long garbage collection.
	defaultProbeTimeout = 10 * time.Second

	// minBackoff is the first step of the backoff, and the interval in restartWindow for a server that does not refuse
	// connections. A probe costs that server a connection, a TLS handshake or a request, so it gets one a second at most.
	minBackoff = time.Second
	// defaultMaxBackoff caps the backoff, so that hundreds of dead addresses cost next to no CPU time.
	defaultMaxBackoff = 15 * time.Second
	// monitoredBackoff caps the backoff where no client can find a recovery, or a readiness check reports it.
	monitoredBackoff = 2 * time.Second

	// fastInterval is the time between probes while clients wait for a backend, and in restartWindow while the endpoint
	// refuses connections, which costs its server nothing. Clients reconnect within a second or two, so with one probe a
	// second most of them land on the first backend that is back.
	fastInterval = 250 * time.Millisecond
	// rushInterval replaces fastInterval for rushTime after a total outage has ended. All clients of the service return
	// within about a second then, so each fastInterval would give the first backend a quarter of them.
	rushInterval = 25 * time.Millisecond
	// rushTime covers the first attempt of each client to reconnect.
	rushTime = 2 * time.Second
	// restartWindow covers the restart of a slow application or the reboot of a host. It is also how long a service
	// counts as having clients after the last has left or failed, which outlasts their reconnect backoff.
	restartWindow = 2 * time.Minute
)

// A probeState is the probe schedule of one endpoint.
type probeState struct {
	began      time.Time // when the latest probe began
	last, next time.Time // when the latest probe ended, and when the interval or the backoff ends
	failures   int       // the number of consecutive failed probes
	streak     int       // the consecutive results that contradict the endpoint's state; see activecheck.go
	upSince    time.Time
	passed     time.Time // when a probe last succeeded
	generation int       // incremented when the endpoint is marked down, so that an older probe cannot mark it up
	requested  probeRequest
	inFlight   bool
	isUnused   bool // the server does not seem to use the endpoint's address family
}

// A demand tells the health checker about clients, at the cost of one atomic load for each.
type demand uint32

const (
	noNewClient   demand = iota // none has come since the checker last looked
	newClient                   // one has
	awaitedClient               // the service has no clients, and the next one must wake the checker
)

// noteClient records that a client wants a backend, whether or not it gets one.
func (h *healthChecker) noteClient() {
	if h.demand.load() != newClient && h.demand.swap(newClient) == awaitedClient {
		h.wake()
	}
}

// hasClients reports whether a client has arrived, waited or been connected within restartWindow. An open connection
// counts, because it needs another backend when its own is the next to restart. Held lock: mu.
func (h *healthChecker) hasClients(endpoints []*Endpoint, now time.Time) bool {
	isInUse := func(e *Endpoint) bool { return e.Leases() > 0 }
	if h.demand.swap(noNewClient) == newClient || h.pool().Waiting() > 0 || slices.ContainsFunc(endpoints, isInUse) {
		h.lastClient = now
	}
	return now.Sub(h.lastClient) < restartWindow || !h.demand.compareAndSwap(noNewClient, awaitedClient)
}

// mayBeRestarting reports whether e is down and within restartWindow. The end of a total outage opens that window again,
// since the other backends are likely to follow the first. Held lock: mu.
func (h *healthChecker) mayBeRestarting(e *Endpoint, now time.Time) bool {
	if !e.isDown() || e.probe.isUnused {
		return false
	}
	since := max(e.downSince.Load(), h.outageEnded)
	return monotonic.Nanos(now)-since < int64(restartWindow)
}

// dueAt returns when the next probe of e is due. isAwaited says that e may be restarting, and has clients to serve.
// Held lock: mu.
func (h *healthChecker) dueAt(e *Endpoint, isAwaited bool) time.Time {
	s := &e.probe
	switch {
	case !e.state.load().isConfirmed(), s.streak > 0: // markDown has set the time, or the endpoint is passing its checks
		return s.next
	case isAwaited && e.lastConnect.load() == refused && monotonic.Nanos(s.last)-h.outageEnded < int64(rushTime):
		return earlier(s.next, s.last.Add(rushInterval))
	case h.pool().Waiting() > 0, isAwaited && e.lastConnect.load() == refused:
		return earlier(s.next, s.last.Add(fastInterval))
	case isAwaited:
		return earlier(s.next, s.last.Add(minBackoff))
	}
	return s.next
}

// startProbes starts the probes that are due, and returns the time until the next. After 0, the goroutine must end.
func (h *healthChecker) startProbes() (sleep time.Duration) {
	r := h.pool().current()
	endpoints := r.candidates
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	hasClients := h.hasClients(endpoints, now)
	for i, e := range endpoints {
		if isOmitted := !r.isListed(i) && e.Backend.canVerify(); !isOmitted && !h.needsProbe(e, len(endpoints) == 1) {
			continue
		}
		if left := h.startProbe(e, hasClients && h.mayBeRestarting(e, now), now); sleep == 0 || left < sleep {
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

// startProbe starts a probe of e if one is due, and returns when to look at e again. Held lock: mu.
func (h *healthChecker) startProbe(e *Endpoint, isAwaited bool, now time.Time) (sleep time.Duration) {
	s := &e.probe
	generation, why := s.generation, s.requested
	if !s.inFlight {
		if left := h.dueAt(e, isAwaited).Sub(now); left > 0 {
			return left
		}
		s.inFlight, s.began = true, now
		h.tasks.Go(func() { _ = h.probe(e, generation, why) })
	}
	if !isAwaited || e.lastConnect.load() == accepted {
		return defaultProbeTimeout // a probe that finishes sooner wakes the goroutine
	}
	if now.Sub(s.began) >= minBackoff {
		s.began = now
		h.tasks.Go(func() { h.probeBeside(e, generation) })
	}
	return s.began.Add(minBackoff).Sub(now)
}

// probeInterval returns the time between probes of an endpoint that is up.
func (p *Pool) probeInterval() time.Duration { return cmp.Or(p.o.ProbeInterval, defaultProbeInterval) }

// backoffAfter returns the time to the next probe of an endpoint that had failed that many before the latest.
func (p *Pool) backoffAfter(failures int) time.Duration {
	limit := p.o.MaxBackoff
	if p.monitored.Load() || p.o.RefuseUnhealthy || p.isRelayEngaged() {
		limit = min(limit, monitoredBackoff)
	}
	if p.o.ProbeInterval > 0 {
		limit = min(limit, p.o.ProbeInterval)
	}
	return backoff.Exponential(minBackoff, limit, failures)
}

// shortenIntervals applies a probe interval that a reload has reduced to the probes that are already scheduled.
func (h *healthChecker) shortenIntervals() {
	p := h.pool()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range p.resolved.Load().candidates {
		e.probe.next = earlier(e.probe.next, e.probe.last.Add(p.probeInterval()))
	}
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
