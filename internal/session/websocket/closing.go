package websocket

import (
	"cmp"
	"errors"
	"io"
	"os"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A CloseFrame is the content of a Close frame. The zero value stands for none.
type CloseFrame struct {
	Code   wsproto.Code
	Reason string
}

// A Closing is the state of a closing handshake; the package documentation has the diagram. Its exported fields are
// saved in snapshots.
type Closing struct {
	// Own is the gateway's Close frame, and Peer is the peer's. Own is sent at the next frame boundary, and the state
	// then becomes [session.StateClosing].
	Own, Peer CloseFrame
	Discards  bool // The peer's messages are being discarded.
	IsGateway bool // The peer is another gateway, which omits its Close frame only after a failure.
	clock     session.CloseClock
	discarded int  // discarded counts the bytes of input that were thrown away.
	tooBig    bool // The connection was closed with 1009 because a message was too big.
	hasAll    bool // The peer sent a FIN instead of a Close frame, but has received everything; see HasReceivedAll.
}

// ReportProgress sends a Pong to a peer that is waiting for our Close frame. If the peer is another gateway, that
// extends its close timeout.
func (s *Conn) ReportProgress() {
	if s.AwaitsAnswer() && !s.t.Congested() {
		s.sendPong([]byte(signOfLife))
	}
}

// onSignOfLife handles a Pong with the payload signOfLife, by which another gateway reports progress.
func (s *Conn) onSignOfLife() {
	if s.hasBegunClosing() {
		s.extra.closing.IsGateway = true
		s.extra.closing.clock.NoteGatewayProgress()
	} else if _, isAnswer := s.loop().pinged[&s.Entry]; !isAnswer && !s.isBackend() {
		// Remember that the peer is a gateway, because its FIN may be read only after we have sent a Close frame.
		s.ensureExtra().isGateway = true
	}
}

// closing returns the state of the closing handshake, and allocates it on first use.
func (s *Conn) closing() *Closing {
	x := s.ensureExtra()
	if x.closing == nil {
		x.closing = &Closing{IsGateway: x.isGateway}
	}
	return x.closing
}

func (s *Conn) hasBegunClosing() bool { return s.extra != nil && s.extra.closing != nil }

// Discards reports whether the peer's messages are dropped, as they are after Close.
func (s *Conn) Discards() bool {
	if s.State == session.StateEnded {
		return true
	}
	return s.hasBegunClosing() && s.extra.closing.Discards
}

// AwaitsAnswer reports whether the peer has sent its Close frame, and ours has not been sent yet.
func (s *Conn) AwaitsAnswer() bool {
	return s.State == session.StateOpen && s.hasBegunClosing() && s.extra.closing.Peer.Code != 0
}

// ForwardedCode returns the code of the peer's Close frame while the service has yet to answer it, and otherwise 0. It
// also returns 0 if the answer is merely waiting for the end of an outgoing frame.
func (s *Conn) ForwardedCode() wsproto.Code {
	if !s.AwaitsAnswer() || s.closing().Own.Code != 0 {
		return 0
	}
	return s.closing().Peer.Code
}

// IsUnconfirmed reports whether the peer was sent messages, and has yet to confirm them by answering our Close frame.
func (s *Conn) IsUnconfirmed() bool { return s.State == session.StateClosing && !s.Out.IsEmpty() }

// HasReceivedAll reports whether the peer answered our Close frame with only a FIN, but can be assumed to have read
// every message. It is false if messages may have been unread, since the FIN could then mean a crash.
func (s *Conn) HasReceivedAll() bool { return s.hasBegunClosing() && s.extra.closing.hasAll }

// CloseWrite sends a Close frame after the frame in progress, and keeps delivering the peer's messages. It reports
// false if we have already begun to close.
func (s *Conn) CloseWrite(code wsproto.Code, reason string) bool {
	if !canQueueClose(s) {
		return false
	}
	s.Ends(session.ByServer)
	s.Note(session.Ending{Code: code, Reason: reason})
	queueClose(s, code, reason)
	return true
}

// canQueueClose reports whether we have yet to begin closing.
func canQueueClose(s *Conn) bool { return s.State == session.StateOpen && s.closing().Own.Code == 0 }

// queueClose sends our Close frame at the next frame boundary. The close timeout bounds the wait for that boundary.
func queueClose(s *Conn, code wsproto.Code, reason string) {
	s.closing().Own = CloseFrame{code, reason}
	if s.out.inFrame {
		s.startClock()
	}
	s.advanceClosing()
}

// Close implements [session.Channel]. It is like CloseWrite, but discards further input. If a frame has been sent in
// part, no Close frame can follow, so Close ends the connection and the peer sees 1006.
func (s *Conn) Close(code wsproto.Code, reason string) {
	if s.State == session.StateEnded {
		return
	}
	s.Ends(session.ByServer)
	s.Note(session.Ending{Code: code, Reason: reason})
	omitsCloseFrame := s.out.inFrame || code == wsproto.CodeAbnormal
	switch {
	case s.isHandshaking():
		s.closing().Discards = true
		s.t.Abort()
	case s.State == session.StateOpen && omitsCloseFrame:
		s.cut()
	case s.AwaitsAnswer() && code == wsproto.CodeNormal && s.IsIncomplete():
		// Messages were lost, so omit the Close frame: answering with 1000 would confirm their delivery.
		s.cut()
	default:
		s.closing().Discards = true
		if canQueueClose(s) {
			queueClose(s, code, reason)
		}
		s.Resume()
	}
}

// Revoke implements [session.Session]. A proxied session first finishes its outgoing frame, so that a Close frame can
// follow.
func (s *Conn) Revoke(code wsproto.Code, reason string) {
	session.DiscardBuffered(s.recv)
	if s.AwaitsAnswer() && (s.In.Messages > 0 || s.recv.Pair() != nil) { // Messages may be lost, so the close must not be confirmed with 1000.
		s.MarkIncomplete()
	}
	// A Close frame with KickReason comes from a relaying member, not from the client.
	hasClosed := s.AwaitsAnswer() && s.closing().Peer.Reason != session.KickReason
	if s.State != session.StateOpen || !s.out.inFrame || s.recv.Pair() == nil || hasClosed {
		s.Close(code, reason)
		return
	}
	s.closing().Discards = true
	s.CloseWrite(code, reason)
	s.Resume()
}

// cut closes the connection after the queued data, without a Close frame. It first sends a signOfLife Pong where
// needed, so that another gateway does not mistake the FIN for a confirmation of delivery.
func (s *Conn) cut() {
	backendMayReply := s.isBackend() && !s.Out.IsEmpty()
	if s.out.inFrame {
		s.MarkIncomplete()
	} else if s.In.Messages > 0 || backendMayReply { // A backend could reply and close before it reads our FIN.
		s.sendPong([]byte(signOfLife))
	}
	s.sent()
	s.SaveClientAddr()
	s.State = session.StateEnded
	if s.isBackend() && s.Out.IsEmpty() { // A backend that only sends may never close, and has nothing to lose by a reset.
		s.t.CloseFast()
		return
	}
	s.t.Close()
}

// Confirm implements [session.Channel]. It echoes the peer's Close frame.
func (s *Conn) Confirm(string) {
	if s.AwaitsAnswer() {
		s.Close(s.closing().Peer.Code, s.closing().Peer.Reason)
	}
}

// cutIfOrphaned disconnects a peer whose Close frame was forwarded by a proxy service that has since been replaced by
// another type of service. No answer would ever come.
func (s *Conn) cutIfOrphaned() {
	if s.forwarder() == nil && s.ForwardedCode() != 0 {
		s.MarkIncomplete()
		s.Close(wsproto.CodeAbnormal, "")
	}
}

// advanceClosing sends our pending Close frame if possible, and ends the session once both sides have sent their Close
// frames.
func (s *Conn) advanceClosing() {
	c := s.closing()
	if s.State == session.StateOpen && c.Own.Code != 0 && !s.out.inFrame {
		s.flushControl()
		s.writeClose(c.Own.Code, []byte(c.Own.Reason))
		s.State = session.StateClosing
		if c.Peer.Code == 0 {
			s.startClock()
		}
	}
	if s.State == session.StateClosing && c.Peer.Code != 0 {
		s.finish(c.Peer.Code, []byte(c.Peer.Reason), nil)
		s.t.Close()
	}
}

// onClose handles the peer's Close frame.
func (s *Conn) onClose(payload []byte) {
	code, reason, err := wsproto.ParseClose(payload)
	if err != nil {
		s.Fail(err)
		return
	}
	forwarder := s.forwarder()
	s.Ends(session.ByClient)
	if (len(reason) > 0 || forwarder != nil) && !s.hasBegunClosing() { // A forwarder may answer with another code.
		s.Note(session.Ending{Code: code, Reason: string(reason)})
	}
	if forwarder == nil && !s.hasBegunClosing() && !s.out.inFrame { // Fast path: the most common case allocates nothing.
		s.flushControl()
		s.writeClose(code, reason)
		s.finish(code, reason, nil)
		s.t.Close()
		return
	}
	c := s.closing()
	c.Peer = CloseFrame{code, string(reason)}
	s.answerPendingPing()
	switch {
	case c.Own.Code != 0:
		s.advanceClosing()
	case forwarder != nil && forwarder.ForwardClose(s, code, reason):
		s.CountAsClosing()
	default:
		s.CloseWrite(code, c.Peer.Reason)
	}
}

// IsReceiving reports whether the peer has sent a part of a message.
func (s *Conn) IsReceiving() bool { return !s.decoder().Idle() }

func (s *Conn) closingPeer() session.ClosingPeer {
	return session.ClosingPeer{
		Side: s.Side(), Channel: s, Pair: s.recv.Pair(), Transport: s.t, Sent: &s.Out, Received: s.In,
		IsPaused: s.silence&paused != 0, IsIgnored: s.Discards(), IsInMessage: s.IsReceiving(), IsInFrame: s.State == session.StateOpen,
	}
}

func (s *Conn) startClock() {
	clock := &s.closing().clock
	clock.Start(s.Worker(), new(s.closingPeer()))
	s.t.SetTimeout(clock.Interval())
}

// checkClosing enforces the close timeout when the timer fires during the closing handshake. No timeout applies while
// the peer is waiting for our Close frame.
func (s *Conn) checkClosing() {
	c := s.closing()
	if c.Own.Code == 0 {
		return
	}
	// A half-closed TCP stream may run through a second gateway, which may not have read up to our Close frame yet.
	// That gateway has timeouts of its own, so keep waiting.
	if stream := session.ByteStreamOf(s); stream != nil && stream.IsChainedToTCP() && !c.Discards {
		c.clock.NoteGatewayProgress()
	}
	if !c.clock.Check(s.Worker(), new(s.closingPeer())) {
		s.t.SetTimeout(c.clock.Interval())
		return
	}
	if !s.Out.IsEmpty() {
		s.MarkIncomplete()
	}
	s.lose(os.ErrDeadlineExceeded)
	if s.Out.IsEmpty() && s.t.Sending() { // Reset rather than wait: only the Close frame is undelivered.
		s.t.Abort()
	}
	s.t.CloseFast()
}

// readWhileClosing is called for each read p during the closing handshake, and reports whether p should still be
// decoded.
func (s *Conn) readWhileClosing(p []byte) bool {
	c := s.closing()
	c.clock.Heard(s.Worker())
	if c.Peer.Code != 0 {
		s.t.Pause() // Nothing may follow a Close frame.
		return false
	}
	if c.Discards && !s.t.Sending() && !s.Discarded(p) {
		s.lose(nil)
		s.t.CloseFast()
		return false
	}
	return true
}

var errDiscarded = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too much input after the end of the WebSocket")}

// Discarded counts the input p, which was dropped after the close, and reports whether the connection may stay
// open. The transport calls it too. A peer whose message was too big may finish sending it, so that it gets to read
// the close code.
func (s *Conn) Discarded(p []byte) bool {
	c := s.closing()
	c.discarded += len(p)
	if c.tooBig || c.discarded <= session.MaxDiscarded {
		return true
	}
	if w := s.Worker(); w.OnCutoff != nil && !s.isBackend() {
		w.OnCutoff(session.Cutoff{Route: s.Route(), Carrier: session.WebSockets, Client: s.RemoteAddr(), Why: session.ByLimit, Cause: errDiscarded})
	}
	return false
}

// Fail closes the connection after a protocol error by the peer (RFC 6455 §7.1.7), with the code of a
// [*wsproto.CloseError] or else 1002. It does not wait for the peer's Close frame.
func (s *Conn) Fail(err error) {
	code := wsproto.CodeProtocolError
	if ce, ok := errors.AsType[*wsproto.CloseError](err); ok {
		code = ce.Code
	}
	if s.State == session.StateClosing {
		code = wsproto.CodeAbnormal
	} else {
		s.Tally.Faults.Count(int(code), 1)
		s.closing().tooBig = code == wsproto.CodeTooBig
		if r := s.linkReceiver(); r != nil {
			r.ReportFault(code)
		}
		s.writeClose(code, nil)
	}
	s.finish(code, nil, err)
	s.t.Close()
}

// writeClose queues a Close frame, unless a data frame has been sent in part. CodeNoStatus produces an empty payload.
func (s *Conn) writeClose(code wsproto.Code, reason []byte) {
	if s.out.inFrame {
		s.sent()
		return
	}
	w := s.Worker()
	s.Tally.Out.CountControl(wsproto.OpClose, 1)
	if s.isBackend() {
		w.Out = wsproto.AppendMaskedClose(w.Out[:0], code, reason, w.Mask())
	} else {
		w.Out = wsproto.AppendClose(w.Out[:0], code, reason)
	}
	s.write(w.Out)
}

// EOF implements [session.Handler]. A peer may half-close after its Close frame, and still read ours.
func (s *Conn) EOF() {
	if s.AwaitsAnswer() {
		return
	}
	if s.State == session.StateClosing {
		s.closing().hasAll = !s.t.Sending() && !s.mayHaveBacklog() && !s.IsReceiving() && !s.closing().IsGateway
	}
	if s.isBackend() {
		s.extra.dialed.hasBareEOF = !s.IsReceiving()
	}
	s.lose(io.ErrUnexpectedEOF)
	s.t.Close()
}

// HasClosedBetweenMessages reports whether a backend sent a FIN after a complete message, without a Close frame.
func HasClosedBetweenMessages(backend session.Channel) bool {
	s := Of(backend)
	return s != nil && s.isBackend() && s.extra.dialed.hasBareEOF
}

// mayHaveBacklog reports whether the peer could need longer than the close timeout to process the messages sent before
// our Close frame. A client's reading speed is unknown, so all messages ever sent to a client count as unread.
func (s *Conn) mayHaveBacklog() bool {
	left := session.ClientSide.EstimateProcessingTime(s.Out.Volume())
	if s.isBackend() {
		left = s.closing().clock.WorkloadAtStart(s.Worker(), new(s.closingPeer()))
	}
	return left.Total() > s.Worker().CloseTimeout
}

// lose tells the service that the connection is gone. The loss counts as an error only if the peer has sent no Close
// frame.
func (s *Conn) lose(cause error) {
	var peer CloseFrame
	if s.hasBegunClosing() && s.extra.closing.Peer.Code != 0 {
		peer, cause = s.extra.closing.Peer, nil
	}
	s.finish(cmp.Or(peer.Code, wsproto.CodeAbnormal), []byte(peer.Reason), cause)
}

// finish tells the service, once, that the session is over.
func (s *Conn) finish(code wsproto.Code, reason []byte, cause error) {
	s.State = session.StateEnded
	defer s.answerPendingPing() // The sender of a forwarded Ping may outlive this connection, and needs its Pong.
	if s.IsReported() {
		return
	}
	if s.IsLink() {
		s.finishLink(code, reason, cause)
		return
	}
	if r := &s.loop().reply; r.ws == s {
		r.settle()
	}
	s.Fails(cause)
	s.Worker().Over(s, code)
	if s.isBackend() {
		s.extra.dialed.cause = cause
	}
	s.recv.Closed(s, code, reason)
}
