package resume

import (
	"errors"
	"math"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A socketLink is a [Socket] in its role as the receiver of its current connection.
type socketLink Socket

// Frame implements [websocket.LinkReceiver].
func (l *socketLink) Frame(_ session.Channel, f *wsproto.Frame) {
	s := (*Socket)(l)
	// Ignore input once the session is over. Acknowledging our end message is the equivalent of a Close frame.
	if s.State == session.StateEnded || s.is(revoked) || s.isEndAcknowledged() {
		return
	}
	c, isControl := s.controlIn(f)
	if !isControl {
		s.receive(f, false)
		return
	}
	s.flags &^= opening
	s.resumeLink()
	if c.letter == letterEnd {
		s.receive(f, true)
		return
	}
	count, ok := parseCount(c.fields)
	if !ok || c.letter != letterAck && c.letter != letterQuery {
		s.fail(errControl)
		return
	}
	if c.letter == letterQuery && !s.link.Congested() { // responses must not pile up for a client that does not read
		s.acknowledge()
	}
	if c.letter == letterQuery && s.in != nil {
		s.flags |= ackOnDrain
	}
	s.onAck(count)
}

var errControl = &wsproto.CloseError{Code: wsproto.CodeProtocolError, Err: errors.New("malformed control message")}

// Drained implements [websocket.LinkReceiver].
func (l *socketLink) Drained(session.Channel) {
	s := (*Socket)(l)
	if s.State != session.StateEnded && !s.is(linkInMessage) && (s.owed > 0 || s.is(ackOnDrain)) {
		s.acknowledge()
	}
	s.flush()
}

// ForwardClose implements [session.Forwarder]. If the client may not know yet that its session is resumable, its Close
// frame counts as an end message (E).
func (l *socketLink) ForwardClose(_ session.Channel, code wsproto.Code, reason []byte) bool {
	s := (*Socket)(l)
	if !s.is(opening) || s.is(revoked) || s.State != session.StateOpen {
		return false
	}
	if s.in != nil {
		s.cutInbox(s.in.whole)
	}
	end := textFrame(append(appendCloseCode(appendSecretTag(nil, letterEnd, &s.secret), code, ""), reason...))
	s.receive(&end, true)
	s.flush() // the client will send no more acknowledgements, so flow control no longer applies
	return true
}

// Connected implements [session.Receiver], as the following methods do. They are stubs, because the Socket handles
// these calls for its link.
func (*socketLink) Connected(session.Channel)            {}
func (*socketLink) Pair() session.Pair                   { return nil }
func (*socketLink) IsWaiting() bool                      { return false }
func (*socketLink) Snapshot(session.Passage) (any, bool) { return nil, false }

// Closed implements [websocket.LinkReceiver]. A Close frame alone ends only the connection, not the session, because
// proxies generate their own Close frames.
func (l *socketLink) Closed(session.Channel, wsproto.Code, []byte) {
	s := (*Socket)(l)
	// If the session has ended, the client has seen that, and it can be forgotten. A revoked client may have missed the
	// end, because the revocation may also have closed the relay that carried its connection.
	if s.dropLink(); s.State == session.StateEnded && !s.is(revoked) {
		s.forget()
	} else {
		s.awaitClient()
	}
}

// ReportFault implements [websocket.LinkReceiver]. It sends a "session lost" message (X), because the client would try
// to resume after a Close frame alone.
func (l *socketLink) ReportFault(code wsproto.Code) { (*Socket)(l).sendLost(code, "") }

// Failed implements [websocket.LinkReceiver]. A protocol or limit violation ends the session, because the client would
// repeat it after resuming.
func (l *socketLink) Failed(_ session.Channel, err error) {
	s := (*Socket)(l)
	s.dropLink()
	if fault, ok := errors.AsType[*wsproto.CloseError](err); ok {
		s.Fails(err)
		s.terminate(fault.Code, "")
	}
	s.awaitClient()
}

// dropLink detaches the current connection and returns it. Anything that still arrives on it is discarded.
func (s *Socket) dropLink() *websocket.Conn {
	link := s.link
	link.SetLinkReceiver(websocket.DiscardLink{})
	s.forgetLink()
	return link
}

func (s *Socket) forgetLink() {
	s.link = nil
	s.flags &^= linkInMessage | linkPaused | ackDue | ackOnDrain
	if s.in != nil {
		s.cutInbox(s.in.whole)
	}
}

// Verify implements [Session]. It checks only the intent and the user, because the client sends its secret and position
// later, inside the WebSocket.
func (s *Socket) Verify(r *Request, user string) Result {
	if r.Intent != ResumeSocket || user != userOf(s) {
		return Denied
	}
	return Resumed
}

// proofTimeout is how long a resuming client has to send its secret.
const proofTimeout = 5 * time.Second

// A candidate is the connection of a resuming client until the client has proved its secret. The session is not
// affected before that.
type candidate struct {
	websocket.DiscardLink
	socket *Socket
	link   *websocket.Conn
	word   []byte
	mover  string
	stop   func() // cancels the proofTimeout timer

	deflates bool
}

// Reattach asks a resuming client for its secret, after the WebSocket handshake r has completed. It returns the handler
// for any data that the client sent after its handshake.
func (s *Socket) Reattach(conn session.Transport, route *session.Route, r *Request, u *session.Upgrade) session.Handler {
	w := s.Worker()
	c := &candidate{socket: s, word: append([]byte(nil), r.Word...), mover: u.MoveToken, deflates: u.LinkDeflate}
	c.link = websocket.AcceptLink(w, conn, route, u.LinkDeflate, c)
	c.stop = w.Loop.After(proofTimeout, c.link.Abort)
	prompt := appendWordTag(nil, letterPrompt, c.word)
	if c.link.SetProgress(u.Progress); u.Progress {
		prompt = c.appendSilence(prompt)
	}
	c.link.SendFrames(wsproto.AppendFrame(nil, wsproto.OpText, prompt))
	return c.link.HandlerFor(c.link)
}

// appendSilence appends to a prompt (R) the number of milliseconds for which the current link has been silent, or a
// large number if there is no link. A browser that is waiting for a long message learns from this whether its old
// connection still works.
func (c *candidate) appendSilence(prompt []byte) []byte {
	s := c.socket
	silence := s.options.Grace + noticeTime
	if s.link != nil {
		silence = s.link.Silence()
	}
	return appendNumber(prompt, uint64(silence.Milliseconds()))
}

// Frame implements [websocket.LinkReceiver].
func (c *candidate) Frame(_ session.Channel, f *wsproto.Frame) {
	c.stop()
	c.link.SetLinkReceiver(websocket.DiscardLink{})
	s := c.socket
	proof, ok := s.controlIn(f)
	attempt, count, hasCounts := proof.counts()
	switch {
	case !ok || proof.letter != letterContinue || !hasCounts || attempt > math.MaxUint32:
		c.refuse(Denied, wsproto.CodeAbnormal)
	case s.State == session.StateEnded, s.is(revoked):
		s.Abort()
		c.refuse(Unknown, c.codeForResume(count))
	case uint32(attempt) <= s.attempt: // a delayed older attempt, whose count is outdated
		c.link.Close(wsproto.CodeNormal, "")
	case count < s.acked || count > s.out.Count():
		s.fail(errCount)
		c.refuse(Denied, errCount.Code)
	default:
		s.attempt = uint32(attempt)
		s.attach(c, count)
	}
}

// codeForResume returns the close code of an ended session, for a client that has received count messages. If the
// client has missed messages, 1006 replaces a normal code, which would hide the loss.
func (c *candidate) codeForResume(count uint64) wsproto.Code {
	s := c.socket
	isRegular := s.code == wsproto.CodeNormal || s.code == wsproto.CodeNoStatus || s.code >= firstApplicationCode
	if isRegular && count < s.out.Count() && !s.is(revoked) {
		return wsproto.CodeAbnormal
	}
	return s.code
}

// refuse counts the failed resume request, tells the client that its session is lost, and closes the connection.
func (c *candidate) refuse(why Result, code wsproto.Code) {
	c.socket.options.Stats.Returns[why].Add(1)
	reason := ""
	if code == wsproto.CodeAbnormal {
		reason = lostReason
	}
	c.link.SendFrames(wsproto.AppendFrame(nil, wsproto.OpText, appendCloseCode(appendWordTag(nil, letterLost, c.word), code, reason)))
	c.link.Close(frameCode(code), "")
}

// Closed implements [websocket.LinkReceiver].
func (c *candidate) Closed(session.Channel, wsproto.Code, []byte) { c.stop() }

// Failed implements [websocket.LinkReceiver].
func (c *candidate) Failed(session.Channel, error) { c.stop() }

// attach continues the session on the connection of c, whose client has received count messages.
func (s *Socket) attach(c *candidate, count uint64) {
	if s.link != nil {
		s.dropLink().Abort()
	}
	missed, ok := s.out.After(count)
	if !ok || s.is(deflated) && !c.deflates {
		s.terminate(wsproto.CodeAbnormal, lostReason)
		c.refuse(TooOld, wsproto.CodeAbnormal)
		return
	}
	if s.in != nil { // the client resends the messages that have not been delivered
		s.cutInbox(s.in.waiting)
	}
	if s.State == session.StateClosing { // the client keeps its undelivered messages for its next session
		s.refuse(s.code)
	}
	s.link, s.unsent, s.owed = c.link, int32(len(missed)), 0
	s.flags &^= opening
	s.link.SetLinkReceiver((*socketLink)(s))
	s.link.ReassignLink(s) // a reload may have changed the route since the handshake
	s.Worker().SetMoveToken(s, c.mover)
	noteResume(s, s.link.RemoteAddr())
	s.awaitClient()
	s.sendControl(s.countMessage(letterContinue))
	s.onAck(count)
}
