package upstream

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/monotonic"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// An endpoint that is down is probed with exponential backoff. But long-lived connections stay on the backend that they
// first reach, so a restarted backend must be detected before all its clients have reconnected elsewhere. An endpoint
// therefore also gets early probes, at a short, fixed interval, for restartWindow after it has gone down, as long as the
// service has clients. Of the services that share an address, only one sends them; see [outage.Watches].

const (
	// defaultProbeInterval is the time between probes of an endpoint that is up. It bounds how long a broken backend
	// keeps its clients, and adds only a dozen lines a minute to a backend's log.
	defaultProbeInterval = 5 * time.Second
	// defaultProbeTimeout is the default timeout of a health probe. It is long enough to survive three lost SYNs, or a
	// long garbage collection at the server.
	defaultProbeTimeout = 10 * time.Second

	// minBackoff is the first step of the probe backoff. It is also the probe interval during restartWindow, unless the
	// server refuses connections. A probe costs the server a connection, a TLS handshake or a request, so it gets at
	// most one per second.
	minBackoff = time.Second
	// defaultMaxBackoff is the default cap of the probe backoff. It is long enough that hundreds of dead addresses cost
	// almost no CPU time.
	defaultMaxBackoff = 15 * time.Second
	// monitoredBackoff is a lower cap of the probe backoff. It applies when only probes can detect a recovery, because
	// no client tries an endpoint that is down, or when a readiness check reports the pool's health.
	monitoredBackoff = 2 * time.Second

	// fastInterval is the time between probes while clients wait for a backend. It also applies during restartWindow
	// while the endpoint refuses connections, which costs its server nothing. Clients reconnect within about a second,
	// so a tenth of them can miss a backend that is back.
	fastInterval = 100 * time.Millisecond
	// restartWindow is how long an endpoint is probed frequently after it has gone down. It covers the restart of a
	// slow application or the reboot of a host. It is also how long a service counts as having clients after the last
	// one has left or failed, which is longer than their reconnect backoff.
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
}

// A demand tells the health checker whether clients have arrived. Updating it usually costs one atomic load per client.
type demand uint32

const (
	noNewClient   demand = iota // no client has arrived since the health checker last read the value
	newClient                   // a client has arrived since then
	awaitedClient               // the service has no clients, and the next one must wake the checker
)

// noteClient records that a client wants a backend, whether or not it gets one.
func (h *healthChecker) noteClient() {
	if h.demand.load() != newClient && h.demand.swap(newClient) == awaitedClient {
		h.wake()
	}
}

// hasClients reports whether a client has arrived, waited or been connected within restartWindow. An open connection
// counts, because it needs another backend when its own is the next to restart. The caller must hold h.mu.
func (h *healthChecker) hasClients(endpoints []*Endpoint, now time.Time) bool {
	isInUse := func(e *Endpoint) bool { return e.Leases() > 0 }
	if h.demand.swap(noNewClient) == newClient || h.pool().Waiting() > 0 || slices.ContainsFunc(endpoints, isInUse) {
		h.lastClient = now
	}
	return now.Sub(h.lastClient) < restartWindow || !h.demand.compareAndSwap(noNewClient, awaitedClient)
}

// mayBeRestarting reports whether e went down less than restartWindow ago, and so should get early probes. The window
// starts again when an outage of all endpoints ends, since the other backends are likely to recover soon after the
// first.
//
// A Redis that is loading its data listens and rejects each command, which the gateway cannot see. So a TCP backend
// without an active check gets early probes only while the clients return after such an outage.
func (h *healthChecker) mayBeRestarting(e *Endpoint, now time.Time) bool {
	since, window := max(e.downSince.Load(), h.outageEnded.Load()), restartWindow
	if e.Backend.Opaque && !h.pool().o.ActiveChecks {
		since, window = h.outageEnded.Load(), stormTime
	}
	return e.isDown() && !e.isUnused.Load() && monotonic.Nanos(now)-since < int64(window)
}

// watchOnly stops watching all addresses but those in watched, which the checker has joined. The caller must hold h.mu.
func (h *healthChecker) watchOnly(watched map[netip.AddrPort]*outage.Watches) {
	for addr, watches := range h.watched {
		if watched[addr] != watches {
			watches.Leave(addr, h.wakeup)
		}
	}
	h.watched = watched
}

// nextProbeAt returns when the next probe of e is due. isAwaited is true if e gets early probes from this checker. The
// caller must hold h.mu.
func (h *healthChecker) nextProbeAt(e *Endpoint, isAwaited bool) time.Time {
	s := &e.probe
	switch {
	case !e.state.load().isConfirmed() && !e.isInCrashLoop(), s.streak > 0: // keep the scheduled time: e has just gone down, or has begun to pass its checks
		return s.next
	case h.pool().Waiting() > 0, isAwaited && e.lastConnect.load() == refused:
		return earlier(s.next, s.last.Add(fastInterval))
	case isAwaited, e.isInCrashLoop():
		return earlier(s.next, s.last.Add(minBackoff))
	}
	return s.next
}

// startProbes starts the probes that are due, and returns the time until the next one. If it returns 0, there is
// nothing left to probe, and the checker's goroutine must exit.
func (h *healthChecker) startProbes() (sleep time.Duration) {
	r := h.pool().current()
	endpoints := r.candidates
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	hasClients := h.hasClients(endpoints, now)
	watches, watched := h.pool().o.Watches, make(map[netip.AddrPort]*outage.Watches)
	for i, e := range endpoints {
		if isOmitted := !r.isListed(i) && e.Backend.canVerify(); !isOmitted && !h.needsProbe(e, len(endpoints) == 1) {
			continue
		}
		isAwaited := hasClients && h.mayBeRestarting(e, now)
		if isAwaited {
			watched[e.Addr] = watches
			leads, recoveredAt := watches.Join(e.Addr, h.wakeup)
			isAwaited = leads || recoveredAt.After(e.probe.began)
		}
		if left := h.startProbe(e, isAwaited, now); sleep == 0 || left < sleep {
			sleep = left
		}
	}
	h.watchOnly(watched)
	switch {
	case sleep > 0:
	case len(h.wakeup) > 0: // keep running, since something has changed after reportAvailability
		sleep = resolveInterval
	case len(endpoints) > 0:
	case h.probesWhenIdle(), h.pool().o.ActiveChecks: // keep running without endpoints, since a host name may resolve later
		sleep = resolveInterval
	}
	h.running = sleep > 0
	return sleep
}

// startProbe starts a probe of e if one is due, and returns how long to wait before calling it again. The caller must
// hold h.mu.
func (h *healthChecker) startProbe(e *Endpoint, isAwaited bool, now time.Time) (sleep time.Duration) {
	s := &e.probe
	generation, why := s.generation, s.requested
	if !s.inFlight {
		if left := h.nextProbeAt(e, isAwaited).Sub(now); left > 0 {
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
		h.tasks.Go(func() { h.probeInParallel(e, generation) })
	}
	return s.began.Add(minBackoff).Sub(now)
}

// probeInterval returns the time between probes of an endpoint that is up.
func (p *Pool) probeInterval() time.Duration { return cmp.Or(p.o.ProbeInterval, defaultProbeInterval) }

// backoffAfter returns the delay after a failed probe. failures is the number of consecutive failures before that
// probe.
func (p *Pool) backoffAfter(failures int) time.Duration {
	limit := p.o.MaxBackoff
	if p.monitored.Load() || p.o.RefuseUnhealthy || p.isRelayEngaged() {
		limit = min(limit, monitoredBackoff)
	}
	if p.o.ProbeInterval > 0 {
		limit = min(limit, p.o.ProbeInterval)
	}
	return tasks.Backoff(minBackoff, limit, failures)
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
