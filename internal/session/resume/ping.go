package resume

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// Pings and pongs travel on the link, outside the window: they are neither counted nor replayed.

// AbsentAfter implements [websocket.LinkReceiver].
func (l *socketLink) AbsentAfter() time.Duration { return l.options.Silence }

// PingPeer implements [session.Forwarder]. While the service is paused, the gateway responds to pings itself, because
// the link is still read and backpressure cannot hold them back.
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
