package httpproxy

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/session"
)

// BackEnd implements [session.Claim].
func (c visitor) BackEnd() string { return c.back.Connect.String() }

// Reclaim implements [session.Reclaimer].
func (h *Handler) Reclaim(w *session.Worker, uri string, addr netip.AddrPort) session.Claim {
	target := slices.IndexFunc(h.backEnds, func(b backEnd) bool { return b.Connect.String() == uri })
	if target < 0 {
		return nil
	}
	c := &connection{h: h, pool: &h.pools[w.Index], w: w, back: &h.backEnds[target], up: true}
	c.choice.Place = h.places.Find(target, addr)
	c.back.down.GoesOn()
	return visitor{c}
}
