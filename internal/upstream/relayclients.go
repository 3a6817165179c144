package upstream

import (
	"net/netip"
	"slices"
	"time"
)

// A gateway that cannot reach a backend may connect through another gateway of the cluster, which relays the bytes.
// Such a path is called a route. A route is retired when it is no longer offered or needed: it gets no new clients, but
// its connections stay open. This file tracks those connections, for status reports, for drains, and to move their
// clients when the relaying gateway stops.

// retiredRouteTTL is the minimum time for which a withdrawn route through another cluster member is remembered. That
// member withdraws an address as soon as it is drained there, which may be before the same drain reaches this gateway.
const retiredRouteTTL = time.Minute

// A retiredRelay is a withdrawn route through another cluster member, which gets no new clients. It has no reference to
// a pool, so that old configurations can be garbage collected.
type retiredRelay struct {
	*endpointState
	backend *BackendState
	since   time.Time
}

func (e *endpointState) clients() int { return slots(e.leases.Load()).all() }

// retire marks the route e as withdrawn, and remembers it for its remaining clients. The caller must hold t.mu.
func (t *relayTable) retire(e *Endpoint) {
	e.relay.retired.Store(true)
	t.retired = append(t.retired, retiredRelay{e.endpointState, e.Backend.BackendState, time.Now()})
}

// inherit returns the endpoint for a connection to b that was made over route before a binary upgrade. It gets no new
// clients.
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

// clientsByMember counts clients by the address of the cluster member that relays them. It also drops old, unused
// withdrawn routes.
func (t *relayTable) clientsByMember() (clients map[netip.AddrPort]int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.retired = slices.DeleteFunc(t.retired, func(r retiredRelay) bool { return r.clients() == 0 && time.Since(r.since) > retiredRouteTTL })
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

// each calls visitRoute for every route through another cluster member, including withdrawn ones. The caller must hold
// t.mu.
func (t *relayTable) each(visitRoute func(*BackendState, *endpointState)) {
	for key, e := range t.endpoints {
		visitRoute(key.backend, e.endpointState)
	}
	for _, r := range t.retired {
		visitRoute(r.backend, r.endpointState)
	}
}

// A RelayedAddress describes a backend address that this gateway reaches through other members, or has reached that way
// recently.
type RelayedAddress struct {
	Clients, ViewClients int  // all clients of the address, and those among them that come through a proxy service
	InUse                bool // the address has clients, or new ones can be relayed to it
	Drained              bool

	KeepsSessions  bool // the address is drained, but still serves its sticky sessions
	PinsEnd        time.Time
	PinnedRequests uint64
}

// Relayed returns the addresses of b that are reached through other cluster members, with their client counts and drain
// state. They need not be in this gateway's DNS answers.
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

// IsRelayedThrough reports whether client, a connection handler, still reaches its backend over a withdrawn route
// through one of the given cluster members. It must be called on the client's event loop, as must the functions below.
func IsRelayedThrough(client any, members []netip.AddrPort) bool {
	return retiredLease(client, members) != nil
}

// CanLeaveRelay reports whether client uses a withdrawn route through one of the given cluster members, and would get
// another route to a backend if it reconnected.
func CanLeaveRelay(client any, members []netip.AddrPort) bool {
	l := retiredLease(client, members)
	if l == nil {
		return false
	}
	return l.pool.Healthy() || l.pool.HasRelay()
}

// CanGoDirect reports whether client uses a withdrawn route through one of the given cluster members, and would reach a
// backend directly if it reconnected.
func CanGoDirect(client any, members []netip.AddrPort) bool {
	l := retiredLease(client, members)
	return l != nil && l.pool.Healthy()
}

// retiredLease returns the lease of client if its backend connection is relayed by one of the given cluster members,
// over a path that takes no new clients. Otherwise it returns nil.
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
