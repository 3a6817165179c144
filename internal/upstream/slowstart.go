package upstream

import (
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// An endpoint that returns gets its share of the HTTP requests gradually. Long-lived connections go by the policy alone,
// because the share that an endpoint misses is never made up for. Pacing protects it from them instead.
// Where the other endpoints hold hardly any connections, those are as short as requests, and get the slow start too.

const (
	// slowStartTime is how long the weight of an endpoint that has returned takes to grow from minSlowStart to its
	// full value. The server may have to fill its caches.
	slowStartTime = 10 * time.Second
	// minSlowStart is above 0 so that the endpoint warms up, and one pick sets it back by 20 turns at most.
	minSlowStart = 0.05
)

// isLongLived reports whether l is for a WebSocket or another connection that lasts, rather than for an HTTP request.
func (l *Lease) isLongLived() bool {
	if l.retry == nil {
		return l.framed
	}
	return !l.retry.isRequest && !l.retry.isSubrequest && (l.framed || l.retry.isHandshake)
}

func (l *Lease) skipsSlowStart() bool {
	return l.isLongLived() && !l.pool.o.Unpaced && monotonic.Now() >= l.pool.shortConnectionsUntil.Load()
}

// beginSlowStart is called just before e returns to the rotation.
func (p *Pool) beginSlowStart(e *Endpoint) {
	now := monotonic.Now()
	var until int64
	if p.hasShortConnections(now) {
		until = now + int64(slowStartTime)
	}
	p.shortConnectionsUntil.Store(until)
	e.slowStart.Store(now)
}

// hasShortConnections reports whether the endpoints hold no more than one connection each, although some have been in
// rotation for a while. After a total outage they are empty for another reason.
func (p *Pool) hasShortConnections(now int64) bool {
	var settled, leases int
	for _, e := range p.Endpoints() {
		began := e.slowStart.Load()
		if !e.isDown() && !e.Drained() && (began == 0 || now-began >= int64(slowStartTime)) {
			settled++
		}
		leases += e.Leases()
	}
	return settled > 0 && leases <= settled
}

// slowStartFactor returns the multiplier of the endpoint's weight for l, which ramps up to 1 after a recovery.
func (e *Endpoint) slowStartFactor(l *Lease) float64 {
	began := e.slowStart.Load()
	if began == 0 {
		return 1
	}
	part := float64(monotonic.Now()-began) / float64(slowStartTime)
	switch {
	case part >= 1:
		e.slowStart.CompareAndSwap(began, 0)
		return 1
	case l.skipsSlowStart():
		return 1
	}
	return max(part, minSlowStart)
}

// noteSlowTurn is called when a slow start has set e back in the round robin, by up to 20 turns. That would keep
// long-lived connections from it too, so they get a round robin of their own until the others have caught up.
func (s *State) noteSlowTurn(e *Endpoint) {
	if turn := e.turn.Load(); turn > s.slowTurnsUntil.Load() {
		s.slowTurnsUntil.Store(turn)
	}
}

// needsOwnRound reports whether l must use [longLivedRoundRobin] in place of [RoundRobin].
func (l *Lease) needsOwnRound() bool {
	return l.pool.round.Load() < l.pool.slowTurnsUntil.Load() && l.skipsSlowStart()
}
