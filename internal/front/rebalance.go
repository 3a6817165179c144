package front

import "github.com/kzfast/kzfast/internal/session"

func (b *bridge) asBridge() *bridge { return b }

// bridgeOf returns the bridge that c embeds, or nil.
func bridgeOf(c session.Session) *bridge {
	if c, ok := c.(interface{ asBridge() *bridge }); ok {
		return c.asBridge()
	}
	return nil
}

// IsServedWebSocket reports whether c is a WebSocket of one of this member's services. A relayed client counts at the
// member that serves it.
func IsServedWebSocket(c session.Session) bool {
	if b := bridgeOf(c); b != nil {
		return b.entry != nil && b.frames.state != passOpaque && b.entry.Tally.Carrier != session.Relays
	}
	return c.Kind().HasControlFrames()
}

// CanRebalance reports whether c is such a WebSocket, and a close would end no session at a gateway behind this one and
// overtake no backlog.
func CanRebalance(c session.Session) bool {
	b := bridgeOf(c)
	return IsServedWebSocket(c) && !c.HasBacklog() && (b == nil || !b.inner.canResume())
}
