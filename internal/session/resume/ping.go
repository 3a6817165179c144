package resume

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// Pings and pongs are sent directly on the client's current connection. They do not count toward the flow-control
// window, and are not replayed after a resume.

// AbsentAfter implements [websocket.LinkReceiver].
func (l *socketLink) AbsentAfter() time.Duration { return l.options.Silence }

// PingPeer implements [session.Forwarder]. It returns nil while the service is paused, so that the gateway answers
// pings itself. The client's connection is still read then, so backpressure could not limit forwarded pings.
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
