package httpproxy

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// BackEnd implements [session.Claim].
func (c visitor) BackEnd() string { return c.back.Connect.String() }

// Reclaim implements [session.Reclaimer].
func (h *Handler) Reclaim(w *session.Worker, uri string, addr netip.AddrPort) session.Claim {
	e := h.upstreams.Lookup(uri, addr)
	if e.Backend.Index < 0 {
		return nil
	}
	c := &connection{h: h, pool: &h.pools[w.Index], w: w, back: &h.backEnds[e.Backend.Index], connected: true}
	c.lease = h.upstreams.NewLease(upstream.Request{})
	c.lease.AcquireAt(e)
	c.lease.Restored()
	return visitor{c}
}
