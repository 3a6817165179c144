package resume

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// Pings and pongs travel on the link, outside of the window: they are neither counted nor kept for a return.

// AbsentAfter implements [websocket.LinkReceiver].
func (l *socketLink) AbsentAfter() time.Duration { return l.options.Silence }

// PingPeer implements [session.Forwarder]. The link is read while the service is paused, so backpressure cannot hold
// its pings back, and the gateway answers them.
func (l *socketLink) PingPeer(session.Channel) session.Channel {
	s := (*Socket)(l)
	if service := s.recv.Pair(); service != nil && s.State == session.StateOpen && !s.is(paused) {
		return service.PingPeer(s)
	}
	return nil
}

// Forwarded implements [session.Forwarder].
func (l *socketLink) Forwarded(session.Channel) {
	s := (*Socket)(l)
	if service := s.recv.Pair(); service != nil {
		service.Forwarded(s)
	}
}
