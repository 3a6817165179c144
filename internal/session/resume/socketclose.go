package resume

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// This file handles the closing of a [Socket] by the gateway or the backend. The gateway's end message (E) takes the
// place of a Close frame, and the client's acknowledgement takes the place of the Close frame in response.

// CloseWrite implements [session.Channel]. It closes both directions in two cases: if the client is disconnected,
// because it then has no messages in transit, and if an outgoing message is incomplete, because the closed backend will
// never finish it.
func (s *Socket) CloseWrite(code wsproto.Code, reason string) bool {
	switch {
	case s.State != session.StateOpen || s.code != 0:
		return false
	case s.link == nil, s.out.InMessage():
		s.flags |= refusing
		s.Close(code, reason)
	default:
		s.flags |= takesLast
		s.sendEnd(code, reason)
	}
	return true
}

// Drain implements [session.Session]. The end message (E) waits for the end of the current message.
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

// Close implements [session.Channel]. The client gets the close code after all complete messages, even if it is absent
// now.
func (s *Socket) Close(code wsproto.Code, reason string) {
	switch {
	case s.awaitsLastReplies(), s.is(revoked):
		// Send a "session lost" message (X), because existing client libraries treat any Close frame as confirming
		// delivery.
		s.transmitAll()
		s.terminate(code, reason)
	case s.State == session.StateOpen:
		if s.is(linkInMessage) { // nothing can follow a partial message; the client drops it and resumes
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

// stopTaking stops delivering the client's messages, and tells the service that the session has ended. Messages that
// cross the end of the service are acknowledged and discarded, as its host would do, but a backlog is refused.
func (s *Socket) stopTaking(code wsproto.Code) {
	if in := s.in; in != nil {
		s.MarkIncomplete()
		if in.head < in.whole {
			s.flags |= refusing
		} else if in.whole < len(in.records.B) && !s.is(refusing) {
			s.taken++ // the rest of the message is about to be discarded, and only a first frame counts
		}
	}
	if s.in != nil || s.is(refusing) {
		s.acknowledge()
	}
	s.flags &^= takesLast
	s.dropInbox()
	s.releaseService(code, nil)
}

// refuse is stopTaking for a service that would have read on. It tells the client which messages were delivered, so that
// the client can report the others, or keep them for its next session.
func (s *Socket) refuse(code wsproto.Code) {
	if s.flags |= refusing; s.is(takesLast) {
		s.stopTaking(code)
	} else {
		s.acknowledge()
	}
}

// sendEnd queues the gateway's end message (E). An acknowledgement goes first, so that the client need not wait for one.
func (s *Socket) sendEnd(code wsproto.Code, reason string) {
	if s.owed > 0 {
		s.acknowledge()
	}
	s.Ends(session.ByServer)
	s.State, s.code = session.StateClosing, code
	s.flags &^= endDue
	end := textFrame(appendCloseCode(appendSecretTag(nil, letterEnd, &s.secret), code, reason))
	s.enqueue(&end)
	s.awaitClient()
}

// limitLastMessages bounds how long the service waits for the client's last messages after the gateway has ended the
// session, using the close timeout of an ordinary client. The session itself stays for its grace period, because the
// client may still resume. Each acknowledgement that makes progress restarts the timeout.
func (s *Socket) limitLastMessages() {
	if !s.is(takesLast) {
		return
	}
	w, wait, clock := s.Worker(), s.wait, new(session.CloseClock)
	clock.Start(w, s.closingPeer())
	var check func()
	check = func() {
		if s.wait != wait || !s.isAwaitingLastMessages() {
			return
		}
		wasAwaited := s.closingPeer().IsAwaited()
		switch hasExpired := clock.Check(w, s.closingPeer()); {
		case !hasExpired && s.closingPeer().IsAwaited() == wasAwaited:
			w.Loop.After(clock.Interval(), check)
		case s.acked+1 < s.out.Count() && s.closingPeer().IsAwaited():
			// Report an abnormal close, because a clean one would imply that the client has received all messages.
			s.refuse(wsproto.CodeAbnormal)
		default: // the time is up, or Check has answered the backend in the client's place
			s.refuse(s.code)
		}
	}
	w.Loop.After(clock.Interval(), check)
}

// closingPeer describes the client for a [session.CloseClock]. The client counts as paused while flow control holds
// back the gateway's end message, because it cannot respond yet.
func (s *Socket) closingPeer() *session.ClosingPeer {
	p := &session.ClosingPeer{
		Side: session.ClientSide, Channel: s, Pair: s.recv.Pair(), Transport: s.Connection(), Sent: &s.Out, Received: s.In, IsPaused: s.is(paused) || s.unsent > 0,
	}
	if s.link != nil { // the link also counts the bytes of an incomplete message
		p.Received.Bytes, p.IsInMessage = s.link.In.Bytes, s.link.IsReceiving()
	}
	return p
}

// isAwaitingLastMessages reports whether the service waits for the messages that precede the client's answer.
func (s *Socket) isAwaitingLastMessages() bool { return s.is(takesLast) && !s.isEndAcknowledged() }

func (s *Socket) isEndAcknowledged() bool {
	return s.State == session.StateClosing && s.acked == s.out.Count()
}

// finishCloseIfDone removes the session once the client has acknowledged the end message and the service has received
// all of the client's messages. It reports whether it did.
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
