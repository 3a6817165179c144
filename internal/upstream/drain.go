package upstream

import (
	"maps"
	"math"
	"net/netip"
	"sync/atomic"
	"time"
)

// A Drain takes a backend, or one of its addresses, out of rotation. Existing leases are not affected.
type Drain struct {
	// PinsEnd is the deadline after which sticky sessions have to leave the drained backend too; see
	// Options.DrainKeepsSessions. Zero means no deadline.
	PinsEnd time.Time
}

// Drains are the drains of one backend, by address. The zero address stands for the whole backend.
type Drains map[netip.AddrPort]Drain

// SetDrains replaces the drains of the backend, and reports whether they have changed. They may name addresses that the
// backend does not have yet. An endpoint whose drain ends begins a slow start. The caller must not change the map later.
func (b *Backend) SetDrains(drains Drains) (changed bool) {
	if maps.Equal(drains, b.currentDrains()) {
		return false
	}
	for _, e := range b.endpoints() {
		if e.Drained() && !drains.cover(e.Addr) {
			e.forgive()
			e.beginSlowStart()
		}
		if names := b.pool.o.Resolver; names != nil && !e.Drained() && drains.cover(e.Addr) {
			names.Unreachable(e.Addr.Addr()) // force a DNS lookup: a replacement server may be listed soon
		}
	}
	b.drains.Store(&drains)
	b.MarkUsed()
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

// Drained reports whether an operator has taken the endpoint, or its whole backend, out of rotation. An endpoint that
// is reached through another gateway also counts as drained once that route is withdrawn.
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
	if !p.o.DrainKeepsSessions || !p.pinsSessions() || !e.Drained() || e.hasFailed() {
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

// PinnedRequests returns how many requests of sticky sessions were routed to e while it was drained.
func (e *Endpoint) PinnedRequests() uint64 { return e.pinnedRequests.Load() }

// UserWindow is how long a sticky user counts as active after its latest request.
const UserWindow = 10 * time.Minute

// userSlots is the size of a [userCount]. The estimate is within a few percent up to 15,000 users, and cannot exceed
// about 34,000.
const userSlots = 4096

// A userCount estimates how many users have presented a pin for one endpoint within [UserWindow]. The gateway stores no
// sessions, so it uses linear counting: each user marks one slot of a table with the time, and the share of the slots
// that have no recent mark gives the number of users.
type userCount struct {
	marks atomic.Pointer[[userSlots]atomic.Uint32] // when each mark expires, in Unix seconds; nil until the first user
}

// add records a request of the user with the given hash.
func (c *userCount) add(user uint64) {
	if c.marks.Load() == nil {
		c.marks.CompareAndSwap(nil, new([userSlots]atomic.Uint32))
	}
	mark, expires := &c.marks.Load()[mix(user, 0)%userSlots], uint32(time.Now().Add(UserWindow).Unix())
	if mark.Load() != expires {
		mark.Store(expires)
	}
}

// PinnedUsers estimates how many sticky users of the endpoint have sent this member a request within [UserWindow].
func (m *meter) PinnedUsers() int {
	marks := m.users.marks.Load()
	if marks == nil {
		return 0
	}
	unmarked, now := 0, uint32(time.Now().Unix())
	for i := range marks {
		if marks[i].Load() <= now {
			unmarked++
		}
	}
	return int(math.Round(userSlots * math.Log(userSlots/float64(max(unmarked, 1)))))
}

// outlastsDrain reports whether the client has a sticky session on the drained endpoint e, and may still be routed
// there.
func (l *Lease) outlastsDrain(e *Endpoint) bool {
	if l.pin != e.id || l.session.isNew() {
		return false
	}
	_, ok := e.KeepsSessions()
	return ok
}

// A Leaseholder is a connection handler that exposes its client's [Lease], so that callers can tell which backend the
// client uses.
type Leaseholder interface{ Lease() *Lease }

// leaseOf returns the lease of a [Leaseholder], and nil for anything else.
func leaseOf(client any) *Lease {
	if h, ok := client.(Leaseholder); ok {
		return h.Lease()
	}
	return nil
}

// MustLeave reports whether client has to be moved off this backend when an operator drains the address addr (all
// addresses if zero). The result is true if the client uses that address, unless its sticky session is allowed to
// outlast the drain. client is a connection's handler, and the call must run on that connection's event loop.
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
