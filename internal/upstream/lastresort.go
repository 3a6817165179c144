package upstream

import (
	"cmp"
	"errors"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// retestTime is the minimum time between two rounds of probes after an outage of all endpoints. Sticky clients stay
// with their endpoint during a round. The time is long enough for a TCP probe, which takes 300 ms, or for a TLS
// handshake.
const retestTime = time.Second

// onLastResort records that a client has connected to e although e is down.
//
// Without active health checks, that marks e up. With them, only a probe may mark it up, or e would count as the only
// healthy endpoint and get every client.
func (p *Pool) onLastResort(e *Endpoint) {
	p.retestIfAllDown()
	if !p.o.ActiveChecks {
		p.health.markUp(e)
	}
}

// retestIfAllDown probes all endpoints again when one responds after a total outage, since the others may be back too.
// Sticky clients stay with their endpoints meanwhile, or they would all move to the endpoint that responds first.
func (p *Pool) retestIfAllDown() {
	now, previous := time.Now(), p.retestUntil.Load()
	until := monotonic.Nanos(now.Add(retestTime))
	if monotonic.Nanos(now) < previous || p.Healthy() || !p.retestUntil.CompareAndSwap(previous, until) {
		return
	}
	for _, e := range p.Endpoints() {
		if e.hasFailed() && !e.state.load().isDeclining() {
			e.suspectedUntil.Store(until)
		}
	}
	p.health.retest(now)
}

// retest schedules an immediate probe of each endpoint that is down and in its backoff. It does not wait for a probe
// whose connect is hanging, since the kernel may not retransmit that SYN for a long time.
func (h *healthChecker) retest(now time.Time) {
	endpoints := h.pool().Endpoints()
	h.mu.Lock()
	for _, e := range endpoints {
		switch {
		case !e.isDown():
		case e.lastConnect.load() == unanswered:
			e.probe.next, e.probe.inFlight = now, false
		case e.state.load().isConfirmed():
			e.probe.next = now
		}
	}
	h.mu.Unlock()
	h.wakeUnlessIdle()
}

// waitsForLastResort reports whether the client should wait for an endpoint that is both down and full, rather than
// fail.
func (a Admission) waitsForLastResort() bool {
	l := a.lease
	if l.healthyOnly {
		return false
	}
	if a.isPaced() || a.isHeldBack() { // clients are throttled only while the backend accepts connections
		return true
	}
	if l.retry.wasOnHold() { // a client on hold waits only for endpoints that accept connections again
		return true
	}
	// Wait only if the pool has active health checks. An endpoint that fails those may still serve clients, and so free
	// its slots. Without them, the slots of an endpoint that is down are taken by dials that hang.
	return l.pool.o.ActiveChecks && l.Err() == nil
}

// A DroppedProbe is the error of a probe whose connection the server closed on receiving the request, although it keeps
// idle connections open. The server is running, but may be broken, or serve only other paths.
type DroppedProbe struct{ Err error }

// Error returns the message of the underlying connection error.
func (d DroppedProbe) Error() string { return d.Err.Error() }

// Unwrap returns the underlying connection error.
func (d DroppedProbe) Unwrap() error { return d.Err }

// toleratesProbe reports whether e stays in rotation although its health check has failed with err. It does if the
// server has dropped the check's connection ([DroppedProbe]) and no other endpoint is usable. Such a server is running,
// and clients that accept only healthy endpoints would otherwise time out waiting for it.
func (p *Pool) toleratesProbe(e *Endpoint, err error) bool {
	_, isDropped := errors.AsType[DroppedProbe](err)
	return isDropped && !e.hasOther(p.Endpoints(), takesClients)
}

// takesClients reports whether e is healthy and not drained.
func takesClients(e *Endpoint) bool { return e.InRotation() && !e.Drained() }

// A backend that does not complete a TLS handshake may be slow or frozen. While another healthy endpoint can take the
// client, the handshake gets only the default timeout, so that a frozen backend delays the client by just seconds.
// Otherwise it gets the longer configured connect timeout, so that a slow backend can still serve the client.

// hasAlternative reports whether the client would get another healthy endpoint at once if its dial timed out.
func (a Admission) hasAlternative() bool {
	l := a.lease
	p := l.pool
	if p.connectTimeout <= session.DialTimeout { // the result matters only if the connect timeout exceeds the default
		return false
	}
	r := cmp.Or(l.retry, &retryState{})
	mayGetSameAgain := l.IsSticky() || l.healthyOnly
	if r.bound != nil || mayGetSameAgain && r.hasAttempted() {
		return false
	}
	isFree := func(e *Endpoint) bool {
		return takesClients(e) && !r.hasFailed(e) && !r.hasSkipped(e) && !e.isAtLimit(l)
	}
	if l.endpoint.IsRelayed() {
		mayRelayAgain := r.relayFailures+relayTimeoutCost < relayAttempts
		return mayRelayAgain && l.endpoint.hasOther(p.relayedEndpoints().endpoints, isFree)
	}
	return l.endpoint.hasOther(p.Endpoints(), isFree)
}

// probeTimeout returns the timeout for a probe of e. As for a client's TLS handshake, a timeout above the default
// applies only if no other endpoint is healthy. Active health checks always get their configured timeout.
func (h *healthChecker) probeTimeout(e *Endpoint) time.Duration {
	p := h.pool()
	timeout := cmp.Or(p.o.ProbeTimeout, defaultProbeTimeout)
	if timeout > defaultProbeTimeout && !p.o.ActiveChecks && e.hasOther(p.Endpoints(), takesClients) {
		return defaultProbeTimeout
	}
	return timeout
}
