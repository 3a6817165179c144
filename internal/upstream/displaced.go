package upstream

import (
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// The policy Hash places a client once. When a backend returns or is added, or weights change, new clients with the same
// key may get another endpoint, their home. The earlier ones are then displaced, and a room has two copies.

// HasHomes reports whether the key of a client alone decides where it belongs. A session that a backend has issued
// belongs wherever it is.
func (p *Pool) HasHomes() bool {
	return p.o.Policy == Hash && p.o.Sticky.Cookie == "" && p.o.Sticky.SessionHeader == ""
}

// RoutingChanged returns the last time that the pool may have displaced clients.
func (p *Pool) RoutingChanged() time.Time { return monotonic.Time(p.routingChanged.Load()) }

func (s *State) noteRoutingChange() { s.routingChanged.Store(monotonic.Now()) }

// HomeOf returns the home of client if that is a displaced [Leaseholder] of the pool, and nil otherwise. A client whose own
// endpoint is down or drained, but would be its home otherwise, is not displaced. HomeOf must be called on the client's
// event loop.
func (p *Pool) HomeOf(client any) *Backend {
	l := leaseOf(client)
	if l == nil {
		return nil
	}
	// A client without a key was placed by another policy, or by a release that did not save keys.
	if !l.hasConn || !l.hasSlot || l.pool.State != p.State || l.key == 0 || l.rejected {
		return nil
	}
	var home candidate
	r := p.current()
	r.searchByHash(l, &home, func(i int) {
		if e := r.candidates[i]; e.isSameServer(l.endpoint) || !e.down.Load() && !e.untested.Load() && !e.Drained() {
			home.keepBetter(rank(e, false, l, Hash), i)
		}
	})
	if home.endpoint == nil || home.endpoint.id == l.endpoint.id {
		return nil
	}
	return home.endpoint.Backend
}
