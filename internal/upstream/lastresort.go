package upstream

import (
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// retestTime is the least time between two retests of a pool, and how long sticky clients allow for their probes.
const retestTime = time.Second

// onLastResort records that a client has connected to e although e is down.
//
// Without active checks, that marks e up. With them only a probe may, or e would count as the only healthy endpoint
// and get every client.
func (p *Pool) onLastResort(e *Endpoint) {
	p.retestIfAllDown()
	if !p.o.ActiveChecks {
		p.health.markUp(e)
	}
}

// retestIfAllDown is for the first sign of life in a pool. The other endpoints may well be back too, so all are probed
// again. They keep their sticky clients meanwhile, or all would move to the one that responds first.
func (p *Pool) retestIfAllDown() {
	now, previous := time.Now(), p.retestUntil.Load()
	until := monotonic.Nanos(now.Add(retestTime))
	if monotonic.Nanos(now) < previous || p.Healthy() || !p.retestUntil.CompareAndSwap(previous, until) {
		return
	}
	for _, e := range p.Endpoints() {
		if e.hasFailed() && !e.responds.Load() {
			e.suspectedUntil.Store(until)
		}
	}
	p.health.retest(now)
}

// retest cuts the backoff short for all endpoints that have failed a probe, and that of the kernel for a probe that is
// still connecting. The others that are down are due soon.
func (h *healthChecker) retest(now time.Time) {
	endpoints := h.pool().Endpoints()
	h.mu.Lock()
	for _, e := range endpoints {
		switch {
		case !e.down.Load():
		case e.unanswered.Load():
			e.probe.next, e.probe.inFlight = now, false
		case e.probe.confirmed:
			e.probe.next = now
		}
	}
	h.mu.Unlock()
	h.wake()
}

// waitsForLastResort reports whether l waits for an endpoint that is down and full. One that fails an active check may
// be full of clients that it serves. Any other is full of connection attempts that hang. The client must accept
// endpoints that are down, and does not wait once an attempt of its own has failed. A paced client waits in any case:
// a window is full only while the backend takes connections.
func (l *Lease) waitsForLastResort() bool {
	return !l.healthyOnly && (l.isPaced() || l.retry != nil && l.isHeldBack() || l.pool.o.ActiveChecks && l.Err() == nil)
}
