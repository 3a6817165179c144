package upstream

import (
	"hash/fnv"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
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

	state     atomicEnum[healthState] // changed only by apply
	downSince atomic.Int64            // when the endpoint last went down, in monotonic nanoseconds
	nextLease atomic.Int64            // when the rate limit allows the next lease, in monotonic nanoseconds

	lastDrained atomic.Int64 // when the endpoint was last seen both drained and missing from DNS, in Unix nanoseconds

	untested atomic.Bool                  // the endpoint is new, and awaits its first active health check
	isUnused atomic.Bool                  // the server does not seem to listen on this endpoint's IP family
	failure  atomic.Pointer[checkFailure] // why the endpoint fails its active health check, or nil

	reachability
	standing
	pacer   pacing.Pacer // limits connects and handshakes while the server is overloaded
	waiters atomic.Int64 // the number of throttled clients that wait for this endpoint

	probe probeState // guarded by healthChecker.mu

	// Every loop writes these for each client, so they share no cache line with the fields that it only reads.
	leases atomic.Int64  // the lease counts, packed as a [slots] value
	turn   atomic.Uint64 // the round-robin counter: the endpoint with the lowest is next, and each pick adds turnUnit/weight
	_      [56]byte
}

const (
	// rateBurst is the burst that the rate limit allows, as a duration. It compensates for timers that fire late.
	rateBurst = 100 * time.Millisecond
	// turnUnit is how far each pick advances the round-robin counter (turn) of an endpoint of weight 1. It is
	// large enough for the highest weight to advance the counter too.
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
	e.Backend.MarkUsed()
	e.rerank()
}

// ViewLeases returns how many of the endpoint's clients come through a proxy service, which decodes WebSocket frames;
// see [View].
func (e *Endpoint) ViewLeases() int { return slots(e.leases.Load()).framed() }

// isIn reports whether list contains e, or the endpoint that corresponds to e in another configuration's pool.
func (e *Endpoint) isIn(list []*Endpoint) bool {
	return slices.ContainsFunc(list, func(other *Endpoint) bool { return other.endpointState == e.endpointState })
}

// advanceTurn moves e back in a weighted round robin after a pick, as in start-time fair queuing. round is the pool's
// virtual time. A counter that has fallen behind skips ahead to round, or the endpoint would get every client until it
// had caught up.
func (e *endpointState) advanceTurn(round *atomic.Uint64, weight float64) {
	turn, current := e.turn.Load(), round.Load()
	if turn < current {
		e.turn.CompareAndSwap(turn, current)
	} else if turn > current {
		round.CompareAndSwap(current, turn)
	}
	e.turn.Add(uint64(turnUnit / weight))
}
