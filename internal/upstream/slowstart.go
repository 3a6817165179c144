package upstream

import (
	"math/rand/v2"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// A server that has just started is slow until it has compiled its code and filled its caches. So for Options.SlowStart
// after a return or an undrain, its weight for HTTP requests grows linearly. Long-lived connections get the full weight
// at once, because the server would never make up for those that it missed.
//
// Both kinds of client share one round robin, which always advances by the full weights. A request whose turn falls on a
// warming endpoint may be drawn again, at random.

// minWarmth is the fraction of its weight with which an endpoint begins, so that it has requests to warm up with.
const minWarmth = 0.05

func (s *standing) beginSlowStart() { s.warmingSince.Store(monotonic.Now()) }

// warmth returns the fraction of its weight that the endpoint has for the requests of p.
func (s *standing) warmth(p *Pool) float64 {
	since := s.warmingSince.Load()
	if since == 0 {
		return 1
	}
	elapsed := monotonic.Now() - since
	if elapsed >= int64(p.o.SlowStart) {
		s.warmingSince.CompareAndSwap(since, 0)
		return 1
	}
	return max(float64(elapsed)/float64(p.o.SlowStart), minWarmth)
}

// warmthFor returns the fraction of its weight that the endpoint has for the client of l.
func (s *standing) warmthFor(l *Lease) float64 {
	if s.warmingSince.Load() == 0 || l.isLongLived() {
		return 1
	}
	return s.warmth(l.pool.Pool)
}

// easeIn returns the endpoint for a client whose turn has fallen on c. A warming endpoint keeps the client with the
// probability of its warmth. Otherwise all endpoints draw for it by their reduced weights, which makes the shares
// proportional to those weights.
func (c *candidate) easeIn(l *Lease, policy Policy) *Endpoint {
	warmth := c.endpoint.warmthFor(l)
	if warmth == 1 || policy == InOrder || policy == Hash || c.isPinned() || rand.Float64() < warmth {
		return c.endpoint
	}
	draw := picker{pool: l.pool.Pool, from: l.pool.current(), lease: *l, policy: policy, isDraw: true}
	for i := range draw.from.endpoints {
		draw.consider(i)
	}
	if draw.best.endpoint == nil || draw.best.tier != c.tier {
		return c.endpoint
	}
	return draw.best.endpoint
}

// IsInSlowStart reports whether one of the backend's endpoints gives up requests to a warmer one. addr limits the question
// to that address, unless it is zero.
func (b *Backend) IsInSlowStart(addr netip.AddrPort) bool {
	p := b.pool
	if !b.HTTP || p == nil || p.o.Policy == InOrder || p.RoutesByHashOnly() {
		return false
	}
	return slices.ContainsFunc(b.endpoints(), func(e *Endpoint) bool {
		warmth := e.warmth(p)
		return (e.Addr == addr || !addr.IsValid()) && warmth < 1 && e.hasOther(p.Endpoints(), func(other *Endpoint) bool {
			return takesClients(other) && other.Backend.weight > 0 && other.warmth(p) > warmth
		})
	})
}
