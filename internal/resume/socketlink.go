package resume

import (
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A socketLink is a [Socket] as the receiver of its present connection.
type socketLink Socket

// Frame implements [websocket.LinkReceiver].
func (l *socketLink) Frame(_ session.Channel, f *wsproto.Frame) {
	s := (*Socket)(l)
	if s.State == session.StateEnded || s.is(revoked) || s.isEndAcknowledged() { // the last stands for a Close frame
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
	if c.letter == letterQuery && !s.link.Over() { // a client that does not read gets no answers to pile up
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
	if s.State != session.StateEnded && !s.is(linkMidway) && (s.owed > 0 || s.is(ackOnDrain)) {
		s.acknowledge()
	}
	s.flush()
}

// ForwardClose implements [session.Forwarder]. The Close frame of a client that may not know yet that it has a session
// stands for its E.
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
	s.flush() // the window does not apply any more
	return true
}

// Connected implements [session.Receiver], as the following methods do. The socket speaks for its link.
func (*socketLink) Connected(session.Channel)        {}
func (*socketLink) Pair() session.Pair               { return nil }
func (*socketLink) IsWaiting() bool                  { return false }
func (*socketLink) Keep(session.Passage) (any, bool) { return nil, false }

// Closed implements [websocket.LinkReceiver]. Any other Close frame ends no session, because proxies invent them.
func (l *socketLink) Closed(session.Channel, wsproto.Code, []byte) {
	s := (*Socket)(l)
	if s.dropLink(); s.State == session.StateEnded && !s.is(revoked) { // the client knows, unless a kick has hit its relay too
		s.forget()
	} else {
		s.awaitClient()
	}
}

// ReportFault implements [websocket.LinkReceiver]. To the client, a Close frame alone ends only the connection.
func (l *socketLink) ReportFault(code wsproto.Code) { (*Socket)(l).sendLost(code, "") }

// Failed implements [websocket.LinkReceiver]. A client that has broken the protocol or a limit would do so again.
func (l *socketLink) Failed(_ session.Channel, err error) {
	s := (*Socket)(l)
	s.dropLink()
	if fault, ok := errors.AsType[*wsproto.CloseError](err); ok {
		s.Fails(err)
		s.terminate(fault.Code, "")
	}
	s.awaitClient()
}

// dropLink fences the present connection: nothing that arrives on it counts any more. It returns that connection.
func (s *Socket) dropLink() *websocket.Conn {
	link := s.link
	link.SetLinkReceiver(websocket.DiscardLink{})
	s.forgetLink()
	return link
}

func (s *Socket) forgetLink() {
	s.link = nil
	s.flags &^= linkMidway | linkPaused | ackDue | ackOnDrain
	if s.in != nil {
		s.cutInbox(s.in.whole)
	}
}

// Verify implements [Session]. The secret and the position follow inside the WebSocket.
func (s *Socket) Verify(r *Request, user string) Result {
	if r.Intent != ResumeSocket || user != userOf(s) {
		return Denied
	}
	return Resumed
}

// proofTimeout is how long a returning client has to show its secret.
const proofTimeout = 5 * time.Second

// A candidate is the connection of a return until its first message. The session knows nothing of it.
type candidate struct {
	websocket.DiscardLink
	socket *Socket
	link   *websocket.Conn
	word   []byte
	mover  string
	stop   func() // of the timer

	deflates bool
}

// Return asks a client whose handshake r is complete for its secret. It returns the handler for what the client has sent
// behind its handshake.
func (s *Socket) Return(conn session.Transport, route *session.Route, r *Request, u *session.Upgrade) session.Handler {
	w := s.Worker()
	c := &candidate{socket: s, word: append([]byte(nil), r.Word...), mover: u.Mover, deflates: u.LinkDeflate}
	c.link = websocket.AcceptLink(w, conn, route, u.LinkDeflate, c)
	c.stop = w.Loop.After(proofTimeout, c.link.Abort)
	prompt := appendWordTag(nil, letterPrompt, c.word)
	if c.link.SetProgress(u.Progress); u.Progress {
		prompt = s.appendSilence(prompt)
	}
	c.link.SendFrames(wsproto.AppendFrame(nil, wsproto.OpText, prompt))
	return c.link.HandlerFor(c.link)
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
		c.refuse(Unknown, s.codeForReturn(count))
	case uint32(attempt) <= s.attempt: // it was delayed, and its count is outdated
		c.link.Close(wsproto.CodeNormal, "")
	case count < s.acked || count > s.out.Count():
		s.fail(errCount)
		c.refuse(Denied, errCount.Code)
	default:
		s.attempt = uint32(attempt)
		s.attach(c, count)
	}
}

// codeForReturn is the code of an ended session for a client with count messages. A regular one would hide that the last
// replies are missing.
func (s *Socket) codeForReturn(count uint64) wsproto.Code {
	isRegular := s.code == wsproto.CodeNormal || s.code == wsproto.CodeNoStatus || s.code >= firstApplicationCode
	if isRegular && count < s.out.Count() && !s.is(revoked) {
		return wsproto.CodeAbnormal
	}
	return s.code
}

// refuse tells the client that it has no session.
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

// attach continues the session on the connection of c, whose client has count messages.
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
	if s.in != nil { // the client sends them again
		s.cutInbox(s.in.waiting)
	}
	if s.is(takesLast) { // or keeps them for its next session
		s.stopTaking(s.code)
	}
	s.link, s.unsent, s.owed = c.link, int32(len(missed)), 0
	s.flags &^= opening
	s.link.SetLinkReceiver((*socketLink)(s))
	s.link.ReassignLink(s) // a reload may have come since the handshake
	s.Worker().SetMoveToken(s, c.mover)
	noteReturn(s, s.link.RemoteAddr())
	s.awaitClient()
	s.sendContinue()
	s.onAck(count)
}

// sendContinue accepts a return. A leading zero in the count says that the service has closed, so that the client keeps its
// messages for the next session. The Go client of release 1.3.0 would refuse a further field.
func (s *Socket) sendContinue() {
	text := append(appendSecretTag(s.table.scratch[:0], letterContinue, &s.secret), ' ')
	if s.State == session.StateClosing {
		text = append(text, '0')
	}
	s.sendControl(strconv.AppendUint(text, s.taken, 10))
}
