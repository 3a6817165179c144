package front

import "github.com/kzfast/kzfast/internal/session"

// bridged is a conversation that embeds a [bridge].
type bridged interface{ asBridge() *bridge }

func (b *bridge) asBridge() *bridge { return b }

// IsServedWebSocket reports whether c is a WebSocket of one of this member's services. A relayed client counts at the
// member that serves it.
func IsServedWebSocket(c session.Conversation) bool {
	if c, ok := c.(bridged); ok {
		b := c.asBridge()
		return b.entry != nil && b.frames.state != passOpaque && b.entry.Tally.Carrier != session.Relays
	}
	return session.CarrierOf(c) == session.WebSockets
}

// CanRebalance reports whether c is such a WebSocket, and a close would end no session at a gateway behind this one and
// overtake no backlog.
func CanRebalance(c session.Conversation) bool {
	b, isBridged := c.(bridged)
	return IsServedWebSocket(c) && !c.HasBacklog() && (!isBridged || !b.asBridge().inner.canResume())
}
