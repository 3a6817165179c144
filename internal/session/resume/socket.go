package resume

import (
	"errors"
	"time"
	"unique"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/replay"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A Socket is a WebSocket session that outlives its connections. Its service sees an ordinary [session.Channel].
// outbound.go handles messages to the client, inbound.go messages from it, and socketlink.go the change of connection.
// E is the end message; see control.go.
//
//	open ──Close──▶ closing ──E acknowledged──▶ forgotten
//	  └──the client's E, Revoke, a fault──▶ ended ──Close frame, or the grace period──▶ forgotten
type Socket struct {
	core
	link     *websocket.Conn // the client's current connection; nil while it is disconnected
	recv     session.Receiver
	protocol unique.Handle[string]

	out    replay.Buffer // messages that the client has not acknowledged
	acked  uint64        // the number of messages that the client has acknowledged
	in     *inbox        // nil unless messages from the client are waiting for the service
	taken  uint64        // the number of messages delivered to the service
	unsent int32         // bytes at the end of out that have not been written to the link
	owed   int32         // the window space of the delivered messages that we have not acknowledged yet

	attempt uint32       // the attempt number of the latest resume request
	code    wsproto.Code // the close code, once the session is closing or has ended; see also awaitsLastReplies
	flags   socketFlags
}

// socketFlags are independent conditions of a [Socket]. Their values are part of the upgrade snapshot.
type socketFlags uint16

const (
	opening       socketFlags = 1 << iota // the client has not responded to the greeting, and may not know the window
	paused                                // the service accepts no messages
	linkPaused                            // the client's connection is not being read; only possible while opening is set
	linkInMessage                         // part of a message has been written to the link
	ackDue                                // an acknowledgement is deferred until the current outgoing message is complete
	ackOnDrain                            // the client wants an acknowledgement as soon as the inbox has been delivered
	ackTimed                              // a delayed acknowledgement is scheduled in Table.owingAcks
	drainPosted                           // a call of deliver has been posted
	deflated                              // the backend compresses, so out may hold compressed messages
	endDue                                // the gateway's end message waits for the end of the current message
	takesLast                             // the service still gets the client's messages after the end message was sent
	revoked                               // the client has lost its access; only the rest of the current frame is sent
	refusing                              // the gateway has stopped waiting for the client's messages, and does not count them
)

func (s *Socket) is(f socketFlags) bool { return s.flags&f != 0 }

// AcceptSocket starts a resumable session after the WebSocket handshake r has completed. It returns the session, and
// the handler for any data that the client sent after its handshake.
func (t *Table) AcceptSocket(conn session.Transport, route *session.Route, o *Options, r *Request, u *session.Upgrade) (*Socket, session.Handler) {
	s := &Socket{recv: session.Discard{}, protocol: unique.Make(u.Protocol), flags: opening}
	if u.Deflate {
		s.flags |= deflated
	}
	s.setClient(conn.RemoteAddr())
	t.add(s, o)
	t.w.Add(s, route, session.WebSockets)
	t.w.RecordArrival(s, u)
	link := websocket.AcceptLink(t.w, conn, route, u.LinkDeflate, (*socketLink)(s))
	s.link = link
	link.ReassignLink(s)
	link.SetProgress(u.Progress)

	text := s.secret.append(append(appendWordTag(t.scratch[:0], letterGreeting, r.Word), ' '))
	text = s.id().append(append(text, ' '))
	s.sendControl(appendNumber(appendNumber(text, uint64(o.Window)), uint64(o.Grace.Milliseconds())))
	s.recv = route.Open(s, &u.Request)
	return s, link.HandlerFor(link)
}

// Protocol returns the negotiated subprotocol.
func (s *Socket) Protocol() string { return s.protocol.Value() }

// IsDeflated reports whether each connection of the session has to agree to permessage-deflate.
func (s *Socket) IsDeflated() bool { return s.is(deflated) }

// Kind implements [session.Channel], as the following methods do.
func (s *Socket) Kind() session.Kind { return session.KindResumable }
func (s *Socket) Served() any        { return s.recv.Pair() }
func (s *Socket) HasBacklog() bool {
	return s.link != nil && (session.IsBehind(s.link.Connection()) || s.Congested())
}
func (s *Socket) IsWaiting() bool          { return s.recv.IsWaiting() }
func (s *Socket) Detach(wsproto.Code) bool { return false }
func (s *Socket) Follows() bool            { return false }

func (s *Socket) Link() session.Channel {
	if s.link == nil {
		return nil
	}
	return s.link
}

func (s *Socket) Describe(a *session.About) {
	s.core.Describe(a)
	a.Fenced = s.Discards()
}

// Connection returns the client's connection, or nil while the client is absent.
func (s *Socket) Connection() session.Transport {
	if s.link == nil {
		return nil
	}
	return s.link.Connection()
}

// Reassign moves the session to the service and the options of r.
func (s *Socket) Reassign(r *session.Route, _ session.ClaimHolder) {
	if s.link != nil {
		s.link.ReassignLink(s)
	}
	s.recv = session.Transfer(r.Service, s, s.recv)
}

// Abort implements [session.Channel].
func (s *Socket) Abort() {
	s.Ends(session.ByServer)
	s.terminate(wsproto.CodeAbnormal, lostReason)
}

// Revoke implements [session.Session]. A proxied session first finishes sending the current frame, so that the "session
// lost" message (X) can follow it.
func (s *Socket) Revoke(code wsproto.Code, reason string) {
	session.DiscardBuffered(s.recv)
	if s.awaitsLastReplies() { // The backend has the client's own close, so only the client can learn of the loss.
		code = session.RemovalCode(code)
	}
	s.code = code
	s.flags |= endDue | revoked
	if s.link == nil || !websocket.IsInFrame(s.link) || s.State != session.StateOpen || s.recv.Pair() == nil {
		s.terminate(code, reason)
		return
	}
	s.MarkIncomplete()
	s.dropInbox()
	startWait(s, closing, s.options.Grace+noticeTime)
}

var (
	errWindow = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("more unacknowledged data than kz:client.window")}
	errCount  = &wsproto.CloseError{Code: wsproto.CodeProtocolError, Err: errors.New("acknowledgement out of range")}
)

// fail ends the session because its client has violated the protocol or a limit.
func (s *Socket) fail(err *wsproto.CloseError) {
	s.Fails(err)
	s.terminate(err.Code, err.Err.Error())
}

// terminate ends the session without delivering buffered messages. It sends a "session lost" message (X), which a
// disconnected client gets when it tries to resume.
func (s *Socket) terminate(code wsproto.Code, reason string) {
	if s.State == session.StateEnded {
		return
	}
	if s.is(revoked) && code != s.code {
		code, reason = s.code, ""
	}
	if s.State == session.StateClosing && s.acked+1 < s.out.Count() || s.State == session.StateOpen && s.unsent > 0 {
		s.MarkIncomplete()
	}
	s.sendLost(code, reason)
	switch s.end(code, nil); {
	case s.is(linkInMessage): // X could not be sent, and a Close frame alone could look like a clean close
		s.link.Close(wsproto.CodeAbnormal, "")
	case s.link != nil:
		s.link.Close(frameCode(code), reason)
	}
}

// sendLost sends a "session lost" message (X), unless the client is disconnected or another message is partly sent.
func (s *Socket) sendLost(code wsproto.Code, reason string) {
	if s.link != nil && !s.is(linkInMessage) {
		s.sendControl(appendCloseCode(appendSecretTag(s.table.scratch[:0], letterLost, &s.secret), code, reason))
	}
}

// lingerCost is the number of bytes charged for a session that has ended but lingers, so that the memory budget bounds
// the number of such sessions.
const lingerCost = 512

// lateResumeTime is how much longer a revoked session is remembered if its client has unread messages. It lets the
// slowest client read two default windows before it tries to resume.
const lateResumeTime = 2 * time.Minute

// end removes the session from its worker's list. The session lingers until the client's Close frame shows that the
// client has seen the end.
func (s *Socket) end(code wsproto.Code, reason []byte) {
	if s.in != nil && s.in.head < len(s.in.records.B) || s.acked < s.out.Count() && code == wsproto.CodeAbnormal {
		s.MarkIncomplete()
	}
	if !s.Discards() {
		s.releaseService(code, reason)
	}
	linger := s.options.Grace
	// Remember a revoked session longer. A slow client resumes late, and would otherwise get code 1006 and reconnect.
	if s.is(revoked) && (s.acked < s.out.Count() || s.is(linkInMessage)) {
		linger += lateResumeTime
	}
	s.flags &^= takesLast
	s.State, s.code, s.unsent = session.StateEnded, code, 0
	s.out.Truncate()
	s.dropInbox()
	startWait(s, lingering, linger)
	s.Worker().Over(s, code)
	s.Worker().Remove(s)
	s.charge(lingerCost)
}

// releaseService tells the service that the session has ended. The call is posted, so that a calling service is not
// reentered.
func (s *Socket) releaseService(code wsproto.Code, reason []byte) {
	text := string(reason)
	s.Worker().Loop.Post(func() {
		recv := s.recv
		s.recv = session.Discard{}
		recv.Closed(s, code, []byte(text))
	})
}

func (s *Socket) discard(why session.End) {
	s.Ends(why)
	s.terminate(wsproto.CodeAbnormal, lostReason)
	if s.link != nil {
		s.dropLink()
	}
	s.forget()
}

// awaitClient starts the timeout that fits the session's state. It does not restart the grace period of a client that
// is already absent.
func (s *Socket) awaitClient() {
	if s.link == nil && s.is(takesLast) && s.in == nil { // do not make the backend wait for a disconnected client's last messages
		s.stopTaking(s.code)
	}
	switch {
	case s.is(revoked):
		s.Abort()
	case s.isEndAcknowledged(): // only delivery to the service remains
		startWait(s, closing, s.options.Grace+noticeTime)
	case s.State == session.StateEnded, s.link == nil && s.isWaiting(absent):
	case s.link == nil && s.awaitsLastReplies():
		s.confirmEnd(s.code, nil)
	case s.link == nil:
		startWait(s, absent, s.options.Grace)
	case s.State == session.StateClosing:
		startWait(s, closing, s.options.Grace+noticeTime)
		s.limitLastMessages()
	}
}

// account charges the socket's buffers to the memory budget. It may end the session if memory is scarce.
func (s *Socket) account() {
	if s.State != session.StateEnded {
		account(s, s.out.Cap()+s.in.size())
	}
}
