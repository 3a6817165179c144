package upstream

import (
	"hash/fnv"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
	"github.com/kzfast/kzfast/internal/util/pacing"
)

// An Endpoint is one address of a backend. Health, limits and weights apply to each endpoint.
type Endpoint struct {
	Backend *Backend
	Addr    netip.AddrPort
	*endpointState
}

// An endpointState is the part of an endpoint that outlasts reloads.
type endpointState struct {
	id uint64 // a hash of the address, the same on every member
	*meter
	relay   *relayState // nil unless the endpoint is reached through another member
	adopted time.Time   // when Pool.Lookup made it for a client at an address that has left the DNS

	leases    atomic.Int64  // the lease counts, packed as a [slots] value
	idle      atomic.Int64  // the number of idle keep-alive connections
	down      atomic.Bool   // it has failed, and has not worked since
	responds  atomic.Bool   // it is reachable, and down only because it has rejected a handshake or announced its shutdown
	turn      atomic.Uint64 // the lowest is next in round robin; each lease adds the inverse of the weight
	slowStart atomic.Int64  // when its slow start began, in monotonic nanoseconds; 0 outside of one
	nextLease atomic.Int64  // when the rate limit allows the next lease, in monotonic nanoseconds

	nextViewLease atomic.Int64 // like nextLease, for a View with separate limits

	lastDrained atomic.Int64 // when it was last seen drained while DNS omitted it, in Unix nanoseconds

	untested atomic.Bool                  // it is new, and awaits the result of its first active check
	failure  atomic.Pointer[checkFailure] // nil unless it fails its active check

	reachability
	pacer   pacing.Pacer // limits connects and handshakes while the server is overloaded
	waiters atomic.Int64 // the number of paced clients that are queued for this endpoint

	requestErrors, handshakeErrors errorStreak

	probe probeState // guarded by healthChecker.mu
}

const (
	// slowStartTime is how long the weight of an endpoint that has returned takes to grow from minSlowStart to its
	// full value. The server may have to fill its caches.
	slowStartTime = 10 * time.Second
	minSlowStart  = 0.05
	// rateBurst is how far leases may run ahead of the rate limit.
	rateBurst = 100 * time.Millisecond
	// turnUnit is how far each pick advances the round-robin counter (turn) of an endpoint of weight 1.
	turnUnit = 1 << 20
)

func newEndpoint(b *Backend, addr netip.AddrPort, m *meter) *Endpoint {
	e := &Endpoint{Backend: b, Addr: addr, endpointState: &endpointState{id: endpointID(addr), meter: m}}
	e.pacer.Queue = &b.pool.queue
	return e
}

func endpointID(addr netip.AddrPort) uint64 {
	h := fnv.New64a()
	raw, _ := addr.MarshalBinary()
	_, _ = h.Write(raw)
	return h.Sum64()
}

// Leases returns the number of clients that use the endpoint or are connecting to it.
func (e *Endpoint) Leases() int { return slots(e.leases.Load()).all() }

func (e *Endpoint) addLeases(delta int64) {
	e.leases.Add(delta)
	e.rerank()
}

func (e *Endpoint) setDown(down bool) {
	e.down.Store(down)
	e.rerank()
}

// ViewLeases returns how many of the endpoint's clients come through a proxy service, which decodes WebSocket frames; see
// [View].
func (e *Endpoint) ViewLeases() int { return slots(e.leases.Load()).framed() }

// ReserveIdle counts one more idle keep-alive connection to e. It reports false, and counts nothing, if e has limit of them
// already.
func (e *Endpoint) ReserveIdle(limit int) bool {
	fits := e.idle.Add(1) <= int64(limit)
	if !fits {
		e.ReleaseIdle()
	}
	return fits
}

// ReleaseIdle decrements the count of idle keep-alive connections to e, when one is reused or closed.
func (e *Endpoint) ReleaseIdle() { e.idle.Add(-1) }

// isIn reports whether list has e, or the same endpoint of another pool.
func (e *Endpoint) isIn(list []*Endpoint) bool {
	return slices.ContainsFunc(list, func(other *Endpoint) bool { return other.endpointState == e.endpointState })
}

func (e *Endpoint) beginSlowStart() { e.slowStart.Store(monotonic.Now()) }

// slowStartFactor returns the part of its weight that the endpoint has at present.
func (e *Endpoint) slowStartFactor() float64 {
	began := e.slowStart.Load()
	if began == 0 {
		return 1
	}
	part := float64(monotonic.Now()-began) / float64(slowStartTime)
	if part >= 1 {
		e.slowStart.CompareAndSwap(began, 0)
		return 1
	}
	return max(part, minSlowStart)
}

// advanceTurn moves the endpoint back in the rotation, as in start-time fair queuing. One that has missed turns, because
// it was down, drained, full or unknown, joins the current round: it must not get every client until it has caught up.
func (e *Endpoint) advanceTurn(round *atomic.Uint64, weight float64) {
	turn, current := e.turn.Load(), round.Load()
	if turn < current {
		e.turn.CompareAndSwap(turn, current)
	} else if turn > current {
		round.CompareAndSwap(current, turn)
	}
	e.turn.Add(uint64(turnUnit / weight))
}
