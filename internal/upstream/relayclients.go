package upstream

import (
	"net/netip"
	"slices"
	"time"
)

// A relayed connection outlasts its route: it stays with its member when the direct path returns or the offer ends. So
// the table keeps a retired endpoint while it has clients, for operators, for drains, and for when its member stops.

// retiredMemory is how long a retired endpoint is kept at least. A peer withdraws an address as soon as it is drained
// there, which may be before the same drain reaches this member.
const retiredMemory = time.Minute

// A retiredRelay is a relayed endpoint that gets no new clients. It keeps no configuration in memory.
type retiredRelay struct {
	*endpointState
	backend *BackendState
	since   time.Time
}

func (e *endpointState) clients() int { return slots(e.leases.Load()).all() }

// retire adds e, which has left t.endpoints, to the retired endpoints. Held lock: mu.
func (t *relayTable) retire(e *Endpoint) {
	e.relay.retired.Store(true)
	t.retired = append(t.retired, retiredRelay{e.endpointState, e.Backend.BackendState, time.Now()})
}

// inherit returns the endpoint for a connection that the previous process has made by route.
func (t *relayTable) inherit(b *Backend, route Route) *Endpoint {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.retired {
		if r.backend == b.BackendState && r.relay.Via == route.Via && r.relay.Addr == route.Addr {
			return &Endpoint{Backend: b, Addr: route.Addr, endpointState: r.endpointState}
		}
	}
	e := newRelayedEndpoint(b, route)
	t.retire(e)
	return e
}

// clientsByMember counts the relayed clients, and forgets the retired endpoints that are not needed any more.
func (t *relayTable) clientsByMember() (clients map[netip.AddrPort]int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.retired = slices.DeleteFunc(t.retired, func(r retiredRelay) bool { return r.clients() == 0 && time.Since(r.since) > retiredMemory })
	t.each(func(_ *BackendState, e *endpointState) {
		if n := e.clients(); n > 0 {
			if clients == nil {
				clients = make(map[netip.AddrPort]int)
			}
			clients[e.relay.Via] += n
		}
	})
	return clients
}

// each visits the current and the retired endpoints. Held lock: mu.
func (t *relayTable) each(visit func(*BackendState, *endpointState)) {
	for key, e := range t.endpoints {
		visit(key.backend, e.endpointState)
	}
	for _, r := range t.retired {
		visit(r.backend, r.endpointState)
	}
}

// A RelayedAddress is an address of a backend that this member uses through other members, or has used lately.
type RelayedAddress struct {
	Clients, ViewClients int  // see [Endpoint.Leases] and [Endpoint.ViewLeases]
	InUse                bool // it has a route or clients
	Drained              bool

	KeepsSessions  bool // see [Endpoint.KeepsSessions]
	PinsEnd        time.Time
	PinnedRequests uint64
}

// Relayed returns the addresses of b that are relayed. They need not be in this member's DNS answers.
func (b *Backend) Relayed() (all map[netip.AddrPort]RelayedAddress) {
	if b.pool == nil || b.pool.peers == nil {
		return nil
	}
	t := &b.pool.relays
	t.mu.Lock()
	defer t.mu.Unlock()
	t.each(func(of *BackendState, state *endpointState) {
		if of != b.BackendState {
			return
		}
		if all == nil {
			all = make(map[netip.AddrPort]RelayedAddress)
		}
		e := &Endpoint{Backend: b, Addr: state.relay.Addr, endpointState: state}
		a, hasRoute := all[e.Addr], !e.relay.retired.Load()
		a.Clients, a.ViewClients, a.PinnedRequests = a.Clients+e.Leases(), a.ViewClients+e.ViewLeases(), a.PinnedRequests+e.PinnedRequests()
		a.InUse, a.Drained = a.InUse || hasRoute || a.Clients > 0, b.currentDrains().cover(e.Addr)
		if until, ok := e.KeepsSessions(); ok && hasRoute {
			a.KeepsSessions, a.PinsEnd = true, until
		}
		all[e.Addr] = a
	})
	return all
}

// IsRelayedThrough reports whether client is a [Leaseholder] that is relayed through one of the members. It must be called
// on the client's event loop, as must the functions below.
func IsRelayedThrough(client any, members []netip.AddrPort) bool {
	return retiredLease(client, members) != nil
}

// CanLeaveRelay reports whether [IsRelayedThrough] holds, and the client would get another route if it reconnected.
func CanLeaveRelay(client any, members []netip.AddrPort) bool {
	l := retiredLease(client, members)
	if l == nil {
		return false
	}
	return l.pool.Healthy() || l.pool.HasRelay()
}

// CanGoDirect reports whether [IsRelayedThrough] holds, and the client would need no relay if it reconnected.
func CanGoDirect(client any, members []netip.AddrPort) bool {
	l := retiredLease(client, members)
	return l != nil && l.pool.Healthy()
}

// retiredLease returns the lease of client if it uses a retired route through one of the members, and otherwise nil.
func retiredLease(client any, members []netip.AddrPort) *Lease {
	l := leaseOf(client)
	if l == nil || !l.hasSlot {
		return nil
	}
	if r := l.endpoint.relay; r == nil || !r.retired.Load() || !slices.Contains(members, r.Via) {
		return nil
	}
	return l
}
