package front

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// throttle puts the traffic limits of the route on an upgrade through a site; h handles the client's connection. A relay
// has none: the member that serves the client applies them. k is the throttle of the old process, or nil.
func (b *bridge) throttle(h session.Handler, f session.Framing, k *session.KeptThrottle) session.Handler {
	if b.client.Conn == nil || b.entry.Tally.Carrier == session.Relays {
		return h
	}
	t, ok := k.Restore(b.entry, b.conn, h, f).(*session.Throttle) // not every transport is comparable
	if ok {
		b.conn, b.client.Conn = t, bridgedClient{transport.Filter{Transport: t}, &b.frames}
	}
	return session.HandlerOf(b.conn, h)
}
