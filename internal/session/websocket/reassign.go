package websocket

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// Reassign moves the WebSocket of a client to the service and the options of r.
func (s *Conn) Reassign(r *session.Route, _ session.ClaimHolder) {
	s.applyOptions(r)
	recv := &s.recv
	if h := s.heartbeat(); h != nil {
		recv = &h.Receiver
	}
	*recv = session.Transfer(r.Service, s, *recv)
	s.cutIfOrphaned()
	evictIfUnreadable(s)
}

// applyOptions applies the limits and timeouts of r to the client's connection.
func (s *Conn) applyOptions(r *session.Route) {
	if x := s.extra; x != nil && x.deflate != nil {
		x.deflate.applyOptions(&r.Options)
	}
	r.Tune(s.t)
	s.t = s.Throttled(s.t, s, session.Frames)
	s.silence.allow(s.Worker(), r.Options.Inactivity)
	s.arm()
}

// Rehome gives this backend connection a new receiver and the options d after a reload. If d is nil, the connection
// keeps its current inactivity timeout.
func (s *Conn) Rehome(recv session.Receiver, d *session.Dialing, _ session.DialInfo) {
	if d == nil {
		d = &session.Dialing{Inactivity: s.extra.dialed.Inactivity}
	}
	s.recv, s.extra.dialed.Dialing = recv, d
	s.silence.allow(s.Worker(), d.Inactivity)
	if s.State == session.StateOpen {
		s.arm()
	}
}

// EvictNow closes a session that cannot survive a binary upgrade. For a WebSocket it tells the service at once, without
// waiting for the client's Close frame.
func EvictNow(c session.Session) {
	session.Evict(c)
	if s := asConn(c); s != nil {
		s.finish(wsproto.CodeServiceRestart, nil, nil)
		s.t.Close()
	}
}

// IsInFrame reports whether c is a WebSocket to which only a part of a frame has been sent.
func IsInFrame(c session.Session) bool {
	s := asConn(c)
	if s == nil {
		return false
	}
	return s.out.inFrame || isDeflatingFrame(s)
}
