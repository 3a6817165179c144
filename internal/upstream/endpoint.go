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
	adopted time.Time   // when the endpoint was created for a connection to an address that DNS no longer lists; else zero

	leases    atomic.Int64  // the lease counts, packed as a [slots] value
	idle      atomic.Int64  // the number of idle keep-alive connections
	down      atomic.Bool   // the endpoint has failed, and has not worked since
	responds  atomic.Bool   // the server is reachable, and down only because it rejected a handshake or announced its shutdown
	turn      atomic.Uint64 // the round-robin counter: the endpoint with the lowest is next, and each pick adds turnUnit/weight
	slowStart atomic.Int64  // when its slow start began, in monotonic nanoseconds; 0 outside of one
	nextLease atomic.Int64  // when the rate limit allows the next lease, in monotonic nanoseconds

	nextViewLease atomic.Int64 // when the rate limit next admits a client of the internal WebSocket proxy, if limited separately

	lastDrained atomic.Int64 // when the endpoint was last seen both drained and missing from DNS, in Unix nanoseconds

	untested atomic.Bool                  // the endpoint is new, and awaits its first active health check
	failure  atomic.Pointer[checkFailure] // why the endpoint fails its active health check, or nil

	reachability
	pacer   pacing.Pacer // limits connects and handshakes while the server is overloaded
	waiters atomic.Int64 // the number of clients that wait for this endpoint because connects to it are throttled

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

// slowStartFactor returns the multiplier for the endpoint's load-balancing weight, which ramps up to 1 after a recovery.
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

// advanceTurn moves e back in the weighted round robin after a pick, as in start-time fair queuing. round is the pool's
// virtual time. An endpoint that has missed turns skips ahead to round, or it would get every client until it had caught up.
func (e *Endpoint) advanceTurn(round *atomic.Uint64, weight float64) {
	turn, current := e.turn.Load(), round.Load()
	if turn < current {
		e.turn.CompareAndSwap(turn, current)
	} else if turn > current {
		round.CompareAndSwap(current, turn)
	}
	e.turn.Add(uint64(turnUnit / weight))
}
