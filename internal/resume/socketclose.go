package resume

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// This file has the end of a [Socket] that the gateway or the backend begins. Our E stands for a Close frame, and the
// client's acknowledgement of it for the answer.

// CloseWrite implements [session.Channel]. A client that is absent has nothing under way, and a message of a backend that has
// closed would never end.
func (s *Socket) CloseWrite(code wsproto.Code, reason string) bool {
	switch {
	case s.State != session.StateOpen || s.code != 0:
		return false
	case s.link == nil, s.out.InMessage():
		s.Close(code, reason)
	default:
		s.flags |= takesLast
		s.sendEnd(code, reason)
	}
	return true
}

// Drain implements [session.Session]. Our E waits for the end of the message under way.
func (s *Socket) Drain(code wsproto.Code) bool {
	if s.State != session.StateOpen || s.code != 0 || s.link == nil || !s.out.InMessage() {
		return s.CloseWrite(code, "")
	}
	s.code = code
	s.flags |= endDue
	return true
}

// Confirm implements [session.Channel].
func (s *Socket) Confirm(reason string) {
	if s.awaitsLastReplies() {
		s.confirmEnd(s.code, []byte(reason))
	}
}

// Discards reports whether the client's messages are dropped.
func (s *Socket) Discards() bool { return s.State != session.StateOpen && !s.is(takesLast) }

// Close implements [session.Channel]. The client gets the code behind all complete messages, also if it is absent.
func (s *Socket) Close(code wsproto.Code, reason string) {
	switch {
	case s.awaitsLastReplies(), s.is(revoked): // released libraries take any Close frame for a confirmation, so this needs an X
		s.transmitAll()
		s.terminate(code, reason)
	case s.State == session.StateOpen:
		if s.is(linkMidway) { // nothing can follow on this connection; the client drops the part, and returns
			s.dropLink().Close(wsproto.CodeAbnormal, "")
		}
		s.unsent = max(s.unsent-int32(s.out.PartialLen()), 0)
		s.out.DropPartial()
		s.stopTaking(code)
		s.sendEnd(code, reason)
	case s.is(takesLast):
		s.stopTaking(s.code)
		s.finishCloseIfDone()
	}
}

// stopTaking ends the delivery of the client's messages, and tells the service.
func (s *Socket) stopTaking(code wsproto.Code) {
	if s.in != nil {
		s.MarkIncomplete()
	}
	s.flags &^= takesLast
	s.dropInbox()
	s.releaseService(code, nil)
}

// sendEnd queues our E.
func (s *Socket) sendEnd(code wsproto.Code, reason string) {
	s.Ends(session.ByServer)
	s.State, s.code = session.StateClosing, code
	s.flags &^= endDue
	end := textFrame(appendCloseCode(appendSecretTag(nil, letterEnd, &s.secret), code, reason))
	s.enqueue(&end)
	s.awaitClient()
}

// limitLastMessages has the service wait for the client's answer only as long as for any other client's. The session itself
// stays for its grace period, since the client may yet return. A new wait, as after an acknowledgement, gets a new clock.
func (s *Socket) limitLastMessages() {
	if !s.is(takesLast) {
		return
	}
	w, wait, clock := s.Worker(), s.wait, new(session.CloseClock)
	clock.Start(w, s.closingPeer())
	var look func()
	look = func() {
		switch {
		case s.wait != wait || !s.is(takesLast) || s.isEndAcknowledged():
		case !clock.Look(w, s.closingPeer()):
			w.Loop.After(clock.Interval(), look)
		case s.acked+1 < s.out.Count() && s.closingPeer().IsAwaited(): // an answer would confirm more than the E
			s.stopTaking(wsproto.CodeAbnormal)
		default:
			s.stopTaking(s.code)
		}
	}
	w.Loop.After(clock.Interval(), look)
}

// closingPeer counts an E that waits for the window as a pause: the client cannot answer yet.
func (s *Socket) closingPeer() *session.ClosingPeer {
	p := &session.ClosingPeer{
		Side: session.ClientSide, Channel: s, Pair: s.recv.Pair(), Transport: s.Connection(), Sent: &s.Out, Received: s.In, IsPaused: s.is(paused) || s.unsent > 0,
	}
	if s.link != nil { // which counts a message before it is whole
		p.Received.Bytes, p.IsInMessage = s.link.In.Bytes, s.link.IsReceiving()
	}
	return p
}

func (s *Socket) isEndAcknowledged() bool {
	return s.State == session.StateClosing && s.acked == s.out.Count()
}

// finishCloseIfDone forgets a session whose client has acknowledged its end, once the service has the client's messages.
func (s *Socket) finishCloseIfDone() bool {
	if !s.isEndAcknowledged() || s.in != nil && s.in.head < s.in.whole {
		return false
	}
	s.end(s.code, nil)
	if s.link != nil {
		s.dropLink().Close(frameCode(s.code), "")
	}
	s.forget()
	return true
}
