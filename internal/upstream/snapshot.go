package upstream

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A Snapshot is the health of a [Pool] across an upgrade. Its field names are part of the saved state.
type Snapshot struct {
	Places []EndpointSnapshot // those that are down
}

// An EndpointSnapshot names an [Endpoint].
type EndpointSnapshot struct {
	URI  string
	Addr netip.AddrPort
}

// Snapshot saves the health of the endpoints, and what Options.OnAvailability was last told.
func (p *Pool) Snapshot() (s *Snapshot, unavailable bool) {
	s = new(Snapshot)
	for _, e := range p.Endpoints() {
		if e.down.Load() {
			s.Places = append(s.Places, EndpointSnapshot{e.Backend.URI, e.Addr})
		}
	}
	p.health.mu.Lock()
	defer p.health.mu.Unlock()
	return s, p.health.unavailable
}

// Restore marks the endpoints down that were down in the previous process. It must be called before Start.
func (p *Pool) Restore(s *Snapshot) {
	for _, e := range p.Endpoints() {
		if slices.Contains(s.Places, EndpointSnapshot{e.Backend.URI, e.Addr}) {
			e.down.Store(true)
		}
	}
}

// RestoreAvailability sets what the previous process knew about the same backends, so that they need no probe at the
// start. It must be called before Start.
func (p *Pool) RestoreAvailability(unavailable bool) {
	h := &p.health
	h.mu.Lock()
	defer h.mu.Unlock()
	h.restored, h.unavailable = true, unavailable
	if !unavailable {
		return
	}
	for _, e := range p.Endpoints() {
		e.probe.confirmed = true
		e.down.Store(true)
	}
}

// StatsOf returns the statistics of backends, for [outage.Snapshot] and [outage.Restore].
func StatsOf(backends []*Backend) (list []*outage.BackEnd) {
	for _, b := range backends {
		list = append(list, b.Stats)
	}
	return list
}
