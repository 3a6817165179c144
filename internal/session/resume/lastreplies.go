package resume

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// onClientEnd handles the client's end message (E), which follows all of its messages. As on a direct connection, the
// client still gets whatever the backend sends before the backend's Close frame.
func (s *Socket) onClientEnd(code wsproto.Code, reason []byte) {
	s.Ends(session.ByClient)
	if s.is(opening) {
		s.taken-- // this end message stands for a Close frame, which the client does not count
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

// awaitsLastReplies reports whether the client has ended the session, but the backend has not yet. Such a client will
// not resume.
func (s *Socket) awaitsLastReplies() bool {
	return s.State == session.StateOpen && s.code != 0 && !s.is(endDue)
}

// transmitAll sends all unsent messages regardless of the window, because the client will send no more
// acknowledgements.
func (s *Socket) transmitAll() {
	for s.unsent > 0 && s.link != nil && s.State != session.StateEnded {
		s.transmitNext()
	}
}

// confirmEnd responds to the client's end message with a Close frame, after all pending messages.
func (s *Socket) confirmEnd(code wsproto.Code, reason []byte) {
	s.transmitAll()
	switch s.end(code, reason); {
	case s.link == nil && s.In.Messages > 0 && s.recv.Pair() != nil:
		// The client is gone, and the backend never confirmed its messages. Report an abnormal close if it resumes.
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
