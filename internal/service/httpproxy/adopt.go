package httpproxy

import (
	"reflect"

	"github.com/kzfast/kzfast/internal/session"
)

// InheritQueue has the requests that wait for a backend of the predecessor wait for one of h. Their headers are written
// already, so they stay if h would send others.
func (h *Handler) InheritQueue(predecessor any) {
	old, ok := predecessor.(*Handler)
	if ok && old.o.PublicHost == h.o.PublicHost && old.o.Forwarded == h.o.Forwarded && reflect.DeepEqual(old.o.Request, h.o.Request) {
		old.upstreams.HandOver(h.upstreams)
	}
}

// followLease moves an unsent request to the handler that has inherited it while it waited.
func (c *connection) followLease() {
	if h := c.lease.Owner().(*Handler); h != c.h {
		c.h, c.pool, c.site = h, &h.pools[c.w.Index], &site{h, c.site.accept}
	}
}

// IsWaiting implements [session.Waiter].
func (c visitor) IsWaiting() bool { return !c.connected }

// AdoptClaim implements [session.ClaimAdopter].
func (h *Handler) AdoptClaim(w *session.Worker, old session.Claim, replace bool) session.Claim {
	before, ok := old.(visitor)
	if !ok || before.lease.Endpoint() == nil {
		return nil
	}
	if before.h == h && !replace { // it came through the wait queue, and h counts it already
		return nil
	}
	claim := h.Reclaim(w, old.BackEnd(), before.lease.Endpoint().Addr)
	if c, ok := claim.(visitor); ok && !replace {
		c.lease.Idle() // the old lease holds the slot, which the pools share
	}
	return claim
}
