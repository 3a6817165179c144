package backenddrain

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A target identifies a backend across reloads, or one of its addresses.
type target struct {
	state *upstream.BackendState
	addr  netip.AddrPort // addr is zero for the whole backend.
}

// A match is a configured backend, or one of its addresses, to which a drain command applies.
type match struct {
	*Backend
	addr netip.AddrPort
}

func (m match) target() target { return target{m.BackendState, m.addr} }

func (m match) uri() string {
	if m.addr.IsValid() {
		return m.AddressURI(m.addr)
	}
	return m.ListedAs
}

func (m match) endpoints() []*upstream.Endpoint {
	current, retired := m.Addresses()
	return slices.DeleteFunc(slices.Concat(current, retired), func(e *upstream.Endpoint) bool { return m.addr.IsValid() && e.Addr != m.addr })
}

// exists reports whether m is a whole backend, or an address to which the backend's name currently resolves, either on
// this member or on a member that relays its connections.
func (m match) exists() bool { return !m.addr.IsValid() || len(m.endpoints()) > 0 || m.isRelayed() }

// isRelayed reports whether clients reach m through another member, or did so recently.
func (m match) isRelayed() bool {
	all := m.Relayed()
	_, ok := all[m.addr]
	return ok || !m.addr.IsValid() && len(all) > 0
}

func (m match) connections() (n int) {
	if !m.addr.IsValid() {
		return int(m.Summary().Connections)
	}
	n = m.Relayed()[m.addr].Clients
	for _, e := range m.endpoints() {
		n += int(e.Summary().Connections)
	}
	return n
}

// matches returns the backends and addresses that s names, by the rules of [api.FindUses]. An IP address matches every
// host name that might resolve to it, so that it gets no client when it first appears in this member's DNS answers.
// d.mu must be held.
func (d *Drains) matches(s subject) (list []match) {
	addr, addresses := s.addr(), d.addressesOf(s)
	for i := range d.backends {
		switch b := &d.backends[i]; {
		case s.Service != "" && s.Service != b.Service:
		case s.URI == b.ListedAs, slices.ContainsFunc(addresses, b.hasAddress):
			list = append(list, match{Backend: b})
		case addr.IsValid() && api.NamesAddress(s.URI, b.AddressURI(addr)):
			list = append(list, match{b, addr})
		}
	}
	return list
}

// addressesOf returns the address that s names and, for a host name, those to which it resolves. It returns nil if s
// names a URI. d.mu must be held.
func (d *Drains) addressesOf(s subject) []string {
	if !api.IsAddress(s.URI) {
		return nil
	}
	list := []string{s.URI}
	for i := range d.backends {
		if b := &d.backends[i]; b.hasAddress(s.URI) {
			for _, e := range (match{Backend: b}).endpoints() {
				if address := api.AddressOf(b.AddressURI(e.Addr)); address != "" && !slices.Contains(list, address) {
					list = append(list, address)
				}
			}
		}
	}
	return list
}

func (b *Backend) hasAddress(address string) bool {
	return address == api.AddressOf(b.ListedAs) || address == b.Transport
}

// A decision pairs a backend or address with the drain command that currently applies to it.
type decision struct {
	match match
	order order
	// earlier are the other drains that apply. They are kept, because they may name another service of the same pool,
	// which a reload or a rollback can give backends of its own.
	earlier []order
}

// decide replays the drain and undrain commands in sets from oldest to newest, and returns the drains that remain.
// Undraining a host name also ends the drains of its addresses. d.mu must be held.
func (d *Drains) decide(sets ...orders) map[target]decision {
	drained := make(map[target]decision)
	for _, o := range sorted(sets...) {
		if !o.isDrain() && len(drained) == 0 {
			continue
		}
		for _, m := range d.matches(o.subject) {
			if o.isDrain() {
				c, isDrained := drained[m.target()]
				if isDrained && c.order != o {
					c.earlier = append(c.earlier, c.order)
				}
				drained[m.target()] = decision{m, o, c.earlier}
				continue
			}
			maps.DeleteFunc(drained, func(t target, _ decision) bool {
				return t.state == m.BackendState && (!m.addr.IsValid() || t.addr == m.addr)
			})
		}
	}
	return drained
}

// An activeDrain is a drain that is being carried out, because its backend or address currently exists.
type activeDrain struct {
	decision
	cancel context.CancelFunc // cancel stops the eviction of clients. It is nil until the eviction starts.
}

func (a *activeDrain) stopEviction() {
	if a.cancel != nil {
		a.cancel()
		a.cancel = nil
	}
}

// Sticky sessions move to another backend shortly before a drain's deadline, so that their last requests can finish
// before the deadline aborts them. These constants bound that margin.
const (
	minPinMargin = 2 * time.Second  // A very short drain uses half of its length instead.
	maxPinMargin = 30 * time.Second // The maximum exceeds the usual duration of a long poll.
)

func (o order) pinsEnd() time.Time {
	if o.Until == 0 {
		return time.Time{}
	}
	length := max(time.Duration(o.Until-o.Version), 0)
	return o.deadline().Add(-min(max(length/10, minPinMargin), length/2, maxPinMargin))
}

// apply updates the upstream pools to match the current drain and undrain commands. d.mu must be held.
func (d *Drains) apply() {
	decisions := d.decide(d.local, d.shared)
	drains := make(map[*upstream.BackendState]upstream.Drains)
	for t, c := range decisions {
		if drains[t.state] == nil {
			drains[t.state] = upstream.Drains{}
		}
		drains[t.state][t.addr] = upstream.Drain{PinsEnd: c.order.pinsEnd()}
	}
	changed := make(map[*upstream.BackendState]bool)
	for _, b := range d.backends {
		if b.SetDrains(drains[b.BackendState]) || changed[b.BackendState] {
			changed[b.BackendState] = true
			b.CloseIdle()
		}
	}
	for t, a := range d.active {
		if _, ok := decisions[t]; ok {
			continue
		}
		a.stopEviction()
		delete(d.active, t)
		if changed[t.state] && a.match.exists() {
			d.o.Log.Info("back end takes clients again", "service", a.match.Service, "backend", a.match.uri())
		}
	}
	for t, c := range decisions {
		if d.active[t] != nil || c.match.exists() {
			d.activate(t, c)
		}
	}
}

// activate logs a new drain, and starts evicting its clients. d.mu must be held.
func (d *Drains) activate(t target, c decision) {
	a := d.active[t]
	if a == nil || time.Duration(a.order.Until-c.order.Until).Abs() > time.Second { // Sharing a drain shifts its deadline slightly.
		left := max(time.Until(c.order.deadline()), 0).Round(time.Second / 10)
		d.o.Log.Info("back end drained", "service", c.match.Service, "backend", c.match.uri(), "connections", c.match.connections(), "deadline", left.String())
	}
	if a == nil {
		a = new(activeDrain)
		d.active[t] = a
	}
	if a.order.Until != c.order.Until {
		a.stopEviction()
	}
	a.decision = c
	if d.started && a.cancel == nil && c.order.Until != 0 {
		ctx, cancel := context.WithCancel(d.o.Tasks.Ctx)
		a.cancel = cancel
		d.o.Tasks.Go(func() {
			_ = d.o.Panics.Run("drain", func() error { d.evict(ctx, a, c.order.deadline()); return nil })
		})
	}
}
