package resume

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// Pings and pongs travel on the link, outside of the window: they are neither counted nor kept for a return.

var (
	_ session.PingForwarder  = (*socketLink)(nil)
	_ session.CloseForwarder = (*socketLink)(nil)
)

// Link returns the connection of the client, or nil while the client is absent.
func (s *Socket) Link() *session.WebSocket { return s.link }

// AbsentAfter implements [session.LinkReceiver].
func (l *socketLink) AbsentAfter() time.Duration { return l.options.Silence }

// PingPeer implements [session.PingForwarder]. The link is read while the service is paused, so backpressure cannot hold
// its pings back, and the gateway answers them.
func (l *socketLink) PingPeer(session.Channel) *session.WebSocket {
	s := (*Socket)(l)
	if service, ok := session.Served(s).(session.PingForwarder); ok && s.State == session.StateOpen && !s.is(paused) {
		return service.PingPeer(s)
	}
	return nil
}

// ControlForwarded implements [session.PingForwarder].
func (l *socketLink) ControlForwarded(session.Channel) {
	s := (*Socket)(l)
	if service, ok := session.Served(s).(session.PingForwarder); ok {
		service.ControlForwarded(s)
	}
}
