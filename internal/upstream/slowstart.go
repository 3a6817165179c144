package upstream

import (
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// Slow start gradually raises the weight of a recovered endpoint for HTTP requests. Long-lived connections are exempt,
// because the endpoint would never make up for the connections that it missed. Connect throttling (pacing.go) protects
// it from them instead. If the endpoints hold hardly any connections, the service's connections are evidently short,
// and slow start applies to them too.

const (
	// slowStartTime is how long the weight of a recovered endpoint takes to grow from minSlowStart to its full value.
	// The server may have to warm its caches.
	slowStartTime = 10 * time.Second
	// minSlowStart is the fraction of its weight with which an endpoint begins its slow start. It is above 0 so that
	// the endpoint gets some requests to warm up. At 1/20, one pick delays the endpoint's next turn by at most 20
	// rounds.
	minSlowStart = 0.05
)

// isLongLived reports whether l is for a WebSocket or another connection that lasts, rather than for an HTTP request.
func (l *Lease) isLongLived() bool {
	if l.retry == nil {
		return l.framed
	}
	return !l.retry.isRequest && !l.retry.isSubrequest && (l.framed || l.retry.isHandshake)
}

// exemptsLongLived reports whether long-lived connections skip the slow start. It scans the endpoints.
func (p *Pool) exemptsLongLived() bool { return !p.o.Unpaced && !p.hasShortConnections() }

// skipsSlowStart reports whether the client may go to a recovering endpoint at its full weight. It decides once for
// each pick.
func (c *picker) skipsSlowStart() bool {
	if !c.knowsExemption {
		c.knowsExemption, c.isExempt = true, c.lease.isLongLived() && c.lease.pool.exemptsLongLived()
	}
	return c.isExempt
}

// hasShortConnections reports whether a slow start is in progress and the pool's connections seem to be short-lived:
// there is at most one for each endpoint that is in rotation and not in a slow start. Long-lived connections soon
// exceed that number.
func (p *Pool) hasShortConnections() bool {
	endpoints, now := p.Endpoints(), monotonic.Now()
	var leases, starting, settled int
	for _, e := range endpoints {
		if leases += e.Leases(); leases >= len(endpoints) {
			return false
		}
		switch began := e.slowStart.Load(); {
		case began != 0 && now-began < int64(slowStartTime):
			starting++
		case !e.isDown() && !e.Drained():
			settled++
		}
	}
	return starting > 0 && settled > 0 && leases <= settled
}

func (e *Endpoint) beginSlowStart() { e.slowStart.Store(monotonic.Now()) }

// slowStartFactor returns the multiplier of the weight of e for the client, which ramps up to 1 after a recovery.
func (c *picker) slowStartFactor(e *Endpoint) float64 {
	began := e.slowStart.Load()
	if began == 0 {
		return 1
	}
	part := float64(monotonic.Now()-began) / float64(slowStartTime)
	switch {
	case part >= 1:
		e.slowStart.CompareAndSwap(began, 0)
		return 1
	case c.skipsSlowStart():
		return 1
	}
	return max(part, minSlowStart)
}

// noteSlowTurn is called when a slow start has set e back in the round robin, by up to 20 turns. That would keep
// long-lived connections away from e too, so they use a separate round robin until the other endpoints have caught up
// with e.
func (s *State) noteSlowTurn(e *Endpoint) {
	if turn := e.turn.Load(); turn > s.slowTurnsUntil.Load() {
		s.slowTurnsUntil.Store(turn)
	}
}

// needsLongLivedRoundRobin reports whether l must use [longLivedRoundRobin] in place of [RoundRobin].
func (l *Lease) needsLongLivedRoundRobin() bool {
	return l.pool.round.Load() < l.pool.slowTurnsUntil.Load() && l.isLongLived() && l.pool.exemptsLongLived()
}
