package resume

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// onClientEnd handles the client's E, behind all of its messages. As on a direct connection, the client still gets what
// the backend sends before its own Close frame.
func (s *Socket) onClientEnd(code wsproto.Code, reason []byte) {
	s.Ends(session.ByClient)
	if s.is(opening) {
		s.taken-- // it was a Close frame, which the client does not count
	} else {
		s.acknowledge()
	}
	service := s.recv.Pair()
	if service != nil && s.State == session.StateOpen && s.link != nil && service.ForwardClose(s, code, reason) {
		s.code = code
		s.flags &^= endDue
		s.CountAsClosing()
		return
	}
	s.confirmEnd(code, reason)
}

// awaitsLastReplies reports whether the client has ended the session, and the backend has not. Such a client does not
// return.
func (s *Socket) awaitsLastReplies() bool {
	return s.State == session.StateOpen && s.code != 0 && !s.is(endDue)
}

// transmitAll sends the messages that wait for the window, to a client that will acknowledge no more.
func (s *Socket) transmitAll() {
	for s.unsent > 0 && s.link != nil && s.State != session.StateEnded {
		s.transmitNext()
	}
}

// confirmEnd answers the client's E with a Close frame, behind all messages.
func (s *Socket) confirmEnd(code wsproto.Code, reason []byte) {
	s.transmitAll()
	switch s.end(code, reason); {
	case s.link == nil && s.In.Messages > 0 && s.recv.Pair() != nil: // a return must not confirm what the backend has not
		s.code = wsproto.CodeAbnormal
	case s.link == nil:
	case s.is(opening):
		s.link.Close(code, string(reason))
	case code == wsproto.CodeNoStatus && s.Route().Options.ForwardControl:
		s.link.Close(code, "")
	default:
		s.link.Close(frameCode(code), string(reason))
	}
}
