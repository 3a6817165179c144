package upstream

import (
	"maps"
	"net/netip"
	"time"
)

// A Drain takes a backend, or one of its addresses, out of rotation. Existing leases are not affected.
type Drain struct {
	// PinsEnd is the deadline after which sticky sessions have to move too; see Options.DrainKeepsSessions. Zero means no
	// deadline.
	PinsEnd time.Time
}

// Drains are the drains of one backend, by address. The zero address stands for the whole backend.
type Drains map[netip.AddrPort]Drain

// SetDrains replaces the drains of the backend, and reports whether they have changed. They may name addresses that
// the backend does not have yet. An endpoint that returns gets a slow start. The caller must not change the map later.
func (b *Backend) SetDrains(drains Drains) (changed bool) {
	if maps.Equal(drains, b.currentDrains()) {
		return false
	}
	for _, e := range b.endpoints() {
		if e.Drained() && !drains.cover(e.Addr) {
			e.beginSlowStart()
		}
		if names := b.pool.o.Resolver; names != nil && !e.Drained() && drains.cover(e.Addr) {
			names.Unreachable(e.Addr.Addr()) // its successor may be in DNS soon, and no failure will prompt a lookup
		}
	}
	b.drains.Store(&drains)
	for _, e := range b.endpoints() {
		e.rerank()
	}
	b.pool.noteRoutingChange()
	b.pool.queue.dispatch()
	return true
}

// SetDrained drains the whole backend without a deadline, or ends all its drains.
func (b *Backend) SetDrained(drained bool) {
	drains := Drains{}
	if drained {
		drains[netip.AddrPort{}] = Drain{}
	}
	b.SetDrains(drains)
}

func (b *BackendState) currentDrains() Drains {
	if d := b.drains.Load(); d != nil {
		return *d
	}
	return nil
}

func (d Drains) cover(addr netip.AddrPort) bool {
	if len(d) == 0 {
		return false
	}
	_, whole := d[netip.AddrPort{}]
	_, own := d[addr]
	return whole || own
}

// Drained reports whether an operator has taken the whole backend out of rotation.
func (b *BackendState) Drained() bool { return b.currentDrains().cover(netip.AddrPort{}) }

// Drained reports whether an operator has taken the endpoint, or its whole backend, out of rotation, or whether it
// is a relayed endpoint that is no longer needed.
func (e *Endpoint) Drained() bool {
	if e.IsRelayed() && e.relay.retired.Load() {
		return true
	}
	return e.Backend.currentDrains().cover(e.Addr)
}

// KeepsSessions reports whether e is drained but still gets the sessions that are pinned to it, and until when. The
// time is zero without a deadline.
func (e *Endpoint) KeepsSessions() (until time.Time, ok bool) {
	p := e.Backend.pool
	if !p.o.DrainKeepsSessions || p.o.Policy != Hash || p.HasHomes() || !e.Drained() || e.hasFailed() {
		return time.Time{}, false
	}
	drains := e.Backend.currentDrains()
	until = drains[netip.AddrPort{}].PinsEnd
	own := drains[e.Addr].PinsEnd
	ownEndsFirst := !own.IsZero() && own.Before(until)
	if until.IsZero() || ownEndsFirst {
		until = own
	}
	return until, until.IsZero() || time.Now().Before(until)
}

// PinnedRequests returns how many leases pinned sessions have taken on e while it was drained.
func (e *Endpoint) PinnedRequests() uint64 { return e.pinnedRequests.Load() }

// outlastsDrain reports whether the client may use e although that is drained.
func (l *Lease) outlastsDrain(e *Endpoint) bool {
	if l.pin != e.id || l.newSession {
		return false
	}
	_, ok := e.KeepsSessions()
	return ok
}

// A Leaseholder is the part of a service that holds the lease of one client.
type Leaseholder interface{ Lease() *Lease }

// leaseOf returns the lease of a [Leaseholder], and nil for anything else.
func leaseOf(client any) *Lease {
	if h, ok := client.(Leaseholder); ok {
		return h.Lease()
	}
	return nil
}

// MustLeave reports whether client is a [Leaseholder] that uses the backend at addr, or at any address if that is zero,
// and has no pinned session that may stay. It must be called on the client's event loop.
func (b *BackendState) MustLeave(client any, addr netip.AddrPort) bool {
	l := leaseOf(client)
	if l == nil {
		return false
	}
	if !l.hasSlot || l.Backend().BackendState != b {
		return false
	}
	matchesAddr := !addr.IsValid() || l.endpoint.Addr == addr
	return matchesAddr && !l.outlastsDrain(l.endpoint)
}
