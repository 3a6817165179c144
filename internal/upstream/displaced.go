package upstream

import (
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// Under the policy Hash, a client's home is the endpoint that its key hashes to. That can change when a backend returns or
// is added, or when weights change. Clients that connected earlier are then displaced: they are on another server than new
// clients with the same key, which splits a chat room in two.

// HasHomes reports whether the pool places clients by the hash of their key alone. That is not so for sessions that a
// backend issues by cookie or header, which stay where they were created.
func (p *Pool) HasHomes() bool {
	return p.o.Policy == Hash && p.o.Sticky.Cookie == "" && p.o.Sticky.SessionHeader == ""
}

// RoutingChanged returns when the mapping from keys to endpoints may last have changed.
func (p *Pool) RoutingChanged() time.Time { return monotonic.Time(p.routingChanged.Load()) }

func (s *State) noteRoutingChange() { s.routingChanged.Store(monotonic.Now()) }

// HomeOf returns the backend that the key of client now hashes to, if the client is a [Leaseholder] connected to a
// different endpoint of the pool. Otherwise it returns nil. The client's own endpoint stays a candidate even while it is
// down or drained. HomeOf must be called on the client's event loop.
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
		e := r.candidates[i]
		takesClients := !e.down.Load() && !e.untested.Load() && !e.Drained()
		if takesClients || e.isSameServer(l.endpoint) {
			home.keepBetter(rank(e, false, l, Hash), i)
		}
	})
	if home.endpoint == nil || home.endpoint.id == l.endpoint.id {
		return nil
	}
	return home.endpoint.Backend
}
