package httpproxy

import "github.com/kzfast/kzfast/internal/session"

// IsWaiting implements [session.Waiter].
func (c visitor) IsWaiting() bool { return !c.connected }

// AdoptClaim implements [session.ClaimAdopter].
func (h *Handler) AdoptClaim(w *session.Worker, old session.Claim, replace bool) session.Claim {
	before, ok := old.(visitor)
	if !ok || before.lease.Endpoint() == nil {
		return nil
	}
	claim := h.Reclaim(w, old.BackEnd(), before.lease.Endpoint().Addr)
	if c, ok := claim.(visitor); ok && !replace {
		c.lease.Idle() // the old lease holds the slot, which the pools share
	}
	return claim
}
