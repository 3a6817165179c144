package httpproxy

import (
	"bytes"
	"net/netip"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
)

// Activate makes h the current handler after a reload, in place of the previous one with the same [upstream.ViewState].
func (h *Handler) Activate() { h.upstreams.Activate() }

// IsWaiting implements [loophttp.RequestHandler].
func (c requestHandler) IsWaiting() bool { return !c.connected }

// followLease moves an unsent request to the handler whose pool selected its backend, which is a newer handler if a
// reload happened meanwhile. It rewrites the request's headers by that handler's rules.
func (c *connection) followLease() error {
	from, to := c.h, c.lease.Owner().(*Handler)
	if to == from {
		return nil
	}
	if to.o.Outcomes != from.o.Outcomes {
		c.endDial()
	}
	c.h, c.pool, c.handler = to, to.poolOf(c.w), &acceptHandler{to, c.handler.accept}
	return c.rewriteHead(func(r *http1.Request) []byte {
		host := c.backend.Connect.Host
		switch {
		case to.o.PublicHost && from.o.PublicHost:
			host = ""
		case to.o.PublicHost:
			host = string(c.host)
		}
		head := appendHead(nil, r, string(r.Target), host, func(name []byte) bool { return from.o.Request.Drops(name) || to.o.Request.Drops(name) })
		head = to.o.Request.AppendAdded(bytes.TrimSuffix(head, []byte("\r\n")), c.req.login)
		return append(c.appendSource(head), "\r\n"...)
	})
}

// An upgradeClaim counts an upgraded connection towards its backend's load. It replaces the request handler, so that
// the request's state, and after a reload the old [Handler], can be freed.
type upgradeClaim struct {
	loophttp.NopRequestHandler
	lease upstream.Lease
}

// RestoreClaim implements [session.ClaimHolder].
func (h *Handler) RestoreClaim(p session.Placement, peer netip.AddrPort) session.Claim {
	t := &upgradeClaim{lease: h.upstreams.NewLease(upstream.Request{Key: p.HashKey, Pin: p.Pin})}
	t.lease.RestoreRoute(p.Backend, peer, p.RelayedTo)
	return t
}

// MigrateClaim implements [session.ClaimHolder]. A request keeps its rules, and its lease too unless the service has
// another pool now, whose limits and drains must see it.
func (h *Handler) MigrateClaim(claim any) {
	switch c := claim.(type) {
	case *upgradeClaim:
		c.lease.Migrate(h.upstreams)
	case requestHandler:
		if c.connected && !h.upstreams.SharesState(&c.lease) {
			c.lease.Migrate(h.upstreams)
		}
	}
}

// Placement implements [session.Claim].
func (t *upgradeClaim) Placement() session.Placement {
	r := t.lease.Request()
	if r.NewSession { // The sticky pin in the request is left over from an earlier session.
		r.Pin = 0
	}
	return session.Placement{Backend: t.lease.URI(), HashKey: r.Key, Pin: r.Pin, RelayedTo: t.lease.RelayedTo()}
}

// ClosedEarly implements [session.Claim].
func (t *upgradeClaim) ClosedEarly() { t.lease.ClosedEarly() }

// Abandoned implements [loophttp.RequestHandler].
func (t *upgradeClaim) Abandoned(c session.Session) { t.lease.Admission().RecordFirstReplyWait(c) }

// Outcomes implements [loophttp.RequestHandler].
func (t *upgradeClaim) Outcomes() *outcomes.Recorder { return t.lease.Owner().(*Handler).o.Outcomes }

func (t *upgradeClaim) Disconnected() { t.lease.Release() }
