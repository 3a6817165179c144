package session

import (
	"io"
	"os"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// This file maps the closing handshake onto a TCP stream. Our FIN stands for a Close frame, and a reset for a failure.
// The peer answers with its own FIN, or else with the TCP acknowledgement of all data. Through a reverse tunnel, the
// answer is the inner gateway's delivery receipt.

const (
	// replyTime is how long the gateway keeps reading a TCP backend's replies after the last message, once the client
	// has closed. Closing earlier would answer a late reply with a reset, which destroys the messages that the backend
	// has yet to read.
	replyTime = 45 * time.Second
	// shutdownReplyTime is how long a shutdown waits for a closing TCP backend to read the last data sent to it.
	shutdownReplyTime = 15 * time.Second
	// backlogTime is how long the answer to a client's Close frame is delayed to deliver a backlog from its TCP backend.
	// It is short, because a slow client might never catch up with a backend that keeps sending.
	backlogTime = 2 * time.Second
)

// A streamClosing is the state of a [Stream] after CloseWrite. A snapshot stores its exported fields.
type streamClosing struct {
	Discards  bool // The other side has gone, so the peer's bytes are read and discarded.
	HasAll    bool // The peer's host has acknowledged all that was sent to it.
	HoldsFIN  bool // Our FIN waits for the end of the peer's backlog; see [CloseAfterBacklog].
	owesReply bool // The close has come right behind bytes that the peer has not replied to.
	clock     CloseClock
	interval  time.Duration // interval is the time until the next check.
	readAt    uint32        // readAt is the tick of the latest read, or of CloseWrite if there was none since.
	wasPaused bool          // Reading was paused at some time since the last check.
}

// HalfClose sends a FIN after the queued data, without waiting for the peer's FIN. It reports false if the transport
// cannot half-close.
func (s *Stream) HalfClose() bool { return !s.IsDatagrams() && s.t.CloseWrite() }

// IsUndelivered reports whether sent bytes have yet to reach the peer's host. Through a reverse tunnel, the backend's
// host must have received them.
func (s *Stream) IsUndelivered() bool { return awaitsReceipt(s) || s.t.Sending() }

func awaitsReceipt(s *Stream) bool { return s.Out.Volume().Bytes > 0 && s.t.Receipts().IsPending() }

// AwaitsAnswer reports whether the peer is the outer gateway of a tunnel, and waits for a delivery receipt before it
// answers the Close frame of its own client.
func (s *Stream) AwaitsAnswer() bool { return s.t.HasEOF() && s.t.Receipts().IsRequested() }

// CloseWrite sends a FIN after the queued data, and keeps reading. It closes fully if code is 1006 or the transport
// cannot half-close. It reports false if the stream was not open.
func (s *Stream) CloseWrite(code wsproto.Code, _ string) bool {
	if s.State != StateOpen {
		return false
	}
	if code != wsproto.CodeAbnormal {
		s.beginClosing()
	}
	if s.closing == nil {
		s.Close(code, "")
	}
	return true
}

// beginClosing sends our FIN and sets s.closing, unless the stream is not open or cannot half-close.
func (s *Stream) beginClosing() {
	if s.State != StateOpen {
		return
	}
	hasAll := !s.IsUndelivered()
	if !s.HalfClose() {
		return
	}
	if !hasAll && s.Side() == BackendSide {
		s.t.Receipts().Request()
	}
	(&streamClosing{HasAll: hasAll, owesReply: OwesReply(s)}).start(s)
}

// OwesReply reports whether the peer of s has just been sent bytes, and has sent nothing since.
func OwesReply(s *Stream) bool { return s.tail.isUnanswered && since(s.Worker(), s.sentAt) <= Tick }

// CloseAfterBacklog is [Stream.CloseWrite] for a paused backend, which may be a feed that its client never catches up
// with. The FIN waits until the pause is over. If that takes longer than backlogTime, the client is answered, and the backend
// ends with a reset: it would take a FIN for a sign that its bytes have arrived. A backend that is still receiving its
// input is no feed, and gets its FIN at once.
func CloseAfterBacklog(s *Stream) {
	if s.State != StateOpen || s.IsUndelivered() {
		s.CloseWrite(wsproto.CodeNormal, "")
		return
	}
	(&streamClosing{HasAll: true, HoldsFIN: true}).start(s)
}

func (c *streamClosing) start(s *Stream) {
	s.Ends(ByServer)
	s.SaveClientAddr()
	s.State, s.closing = StateClosing, c
	c.interval, c.readAt, c.wasPaused = Tick, s.Worker().Ticks(), s.isPaused()
	c.clock.Start(s.Worker(), c.peer(s))
	s.t.SetTimeout(Tick)
}

// Close implements [Channel]. With code 1006, the connection is reset after the queued data. Otherwise, a backend that
// may still be processing input is only half-closed: a reply to a closed socket would provoke a reset, which destroys
// the backend's unread data.
func (s *Stream) Close(code wsproto.Code, _ string) {
	isBackend := s.Side() == BackendSide
	switch {
	case code == wsproto.CodeAbnormal && !s.IsDatagrams(), s.closing.owesReset() && !MayBeWorking(s):
		reset(s)
	case isBackend && s.Out.Volume().Bytes == 0: // The backend may never close, and a reset destroys no data.
		s.t.CloseFast()
	case isBackend && MayBeWorking(s):
		s.beginClosing()
		if s.closing != nil {
			s.closing.Discards = true
			s.Resume()
			return
		}
	}
	s.Ends(ByServer)
	s.SaveClientAddr()
	s.State = StateClosing
	s.t.Close()
}

// MayBeWorking reports whether a backend may have messages left to read.
func MayBeWorking(s *Stream) bool {
	hasWork := s.wasSentWithin(replyTime) || s.Out.Workload(s.Worker(), BackendSide).Total() > 0
	return hasWork && !s.t.HasEOF()
}

// wasSentWithin reports whether bytes were sent or in flight to the peer during the last d.
func (s *Stream) wasSentWithin(d time.Duration) bool {
	if s.Out.IsEmpty() {
		return false
	}
	return since(s.Worker(), s.sentAt) < d || s.t.Sending()
}

func since(w *Worker, tick uint32) time.Duration { return DurationOf(w.Ticks() - tick) }

// Confirm completes a close that the peer began. If the peer is a gateway that has requested a delivery receipt through
// a tunnel, Confirm sends the receipt first.
func (s *Stream) Confirm(string) {
	if s.AwaitsAnswer() {
		s.t.Receipts().Confirm()
	}
	s.Close(wsproto.CodeNormal, "")
}

// Revoke closes a client that has lost its access, and discards what is buffered for its backend. The service gets code
// and reason at once, since a peer that keeps sending could delay the end of its connection.
func (s *Stream) Revoke(code wsproto.Code, reason string) {
	if s.HasBacklog() {
		s.MarkIncomplete()
		code = wsproto.CodeAbnormal
	}
	DiscardBuffered(s.recv)
	s.Close(code, reason)
	if !s.IsReported() {
		s.Worker().Over(s, wsproto.CodeNormal)
		s.recv.Closed(s, code, []byte(reason))
	}
}

// Drain closes the stream for a graceful shutdown, and reports true. Proxied TCP streams are closed by [ByteStream].Cut
// instead.
func (s *Stream) Drain(code wsproto.Code) bool {
	s.Close(code, "")
	return true
}

// IsUnconfirmed reports whether the stream is closing and was sent data so recently that a shutdown should wait for the
// peer to read it, or whether a dismissed peer still has time to close.
func (s *Stream) IsUnconfirmed() bool {
	return !s.IsReported() && (s.linger == lingerForFIN || s.closing != nil && s.wasSentWithin(shutdownReplyTime))
}

// IsLingering reports whether the peer has acknowledged all our data, but keeps its side open after our FIN. A silent
// peer qualifies after the close timeout, and a peer that keeps sending after [MaxReadTime].
func (s *Stream) IsLingering() bool {
	c, w := s.closing, s.Worker()
	if c == nil || !c.HasAll {
		return false
	}
	held := since(w, c.clock.held)
	return min(held, since(w, c.readAt)) >= w.CloseTimeout || held >= MaxReadTime
}

// EOF handles the peer's FIN. It closes the whole connection, unless a proxy forwards the half-close or the last
// outgoing bytes are still in flight.
func (s *Stream) EOF() {
	s.Ends(ByClient)
	if s.AwaitsAnswer() { // The peer wants a receipt, so cancel our own close and answer its close instead.
		s.closing = nil
		s.t.SetTimeout(0)
	}
	switch pair := s.recv.Pair(); {
	case s.IsReported():
	case s.closing != nil && s.IsUndelivered(): // Our last bytes may still be lost, so let check decide later.
		return
	case s.closing == nil && pair != nil && pair.ForwardClose(s, wsproto.CodeNormal, nil):
		return
	}
	s.end(wsproto.CodeNormal, io.EOF)
}

// end reports the end of the stream to the service, and closes the connection.
func (s *Stream) end(code wsproto.Code, cause error) {
	s.cause = cause
	s.finish(code)
	if code == wsproto.CodeAbnormal || s.closing.owesReset() && s.closing.Discards {
		s.t.CloseWithReset()
	}
	s.t.Close()
}

// owesReset reports whether the peer has got no FIN, so that a reset can still tell it of dropped bytes. c may be nil.
func (c *streamClosing) owesReset() bool { return c != nil && c.HoldsFIN }

// noteRead records the time of a read on the closing stream s. It reports false if the bytes are to be discarded.
func (c *streamClosing) noteRead(s *Stream) bool {
	c.readAt = s.Worker().Ticks()
	switch {
	case !c.Discards || c.clock.bytesSinceStart(c.peer(s)) <= MaxDiscarded:
	case c.HoldsFIN:
		reset(s)
	default:
		s.t.Close() // A closed transport discards further input at a limited rate.
	}
	return !c.Discards
}

func (c *streamClosing) peer(s *Stream) *ClosingPeer {
	return &ClosingPeer{
		Side: s.Side(), Channel: s, Pair: s.recv.Pair(), Transport: s.t, Sent: &s.Out, Received: s.In, IsPaused: c.wasPaused, IsIgnored: c.Discards,
		AwaitsReceipt: awaitsReceipt(s),
	}
}

// Timeout handles the connection's timer: it checks the progress of a close, or else notifies the proxy.
func (s *Stream) Timeout() {
	switch pair := s.recv.Pair(); {
	case s.IsReported():
	case s.closing != nil:
		s.closing.check(s)
	case pair != nil:
		pair.Timeout(s)
	}
}

// check polls whether the peer has received all data and the close can finish, since no event reports TCP
// acknowledgements.
func (c *streamClosing) check(s *Stream) {
	c.HasAll = !s.IsUndelivered() // Call this first: it fails a tunnel stream that ended without a receipt.
	peer := c.peer(s)
	switch {
	case !c.HasAll:
		s.sentAt = s.Worker().Ticks()
	case s.t.HasEOF():
		s.end(wsproto.CodeNormal, io.EOF)
		return
	case c.HoldsFIN && !c.Discards && !peer.IsPaused:
		c.HoldsFIN = !s.HalfClose()
	case peer.IsAwaited() && c.hasWaitedForFIN(s.Worker(), peer):
		if c.HoldsFIN {
			s.MarkIncomplete()
		}
		peer.Pair.AnswerCloseFor(s)
	}
	peer = c.peer(s)
	hasExpired := c.clock.Check(s.Worker(), peer)
	switch {
	case !hasExpired, c.hasReplyTime(s, peer):
		c.wasPaused, c.interval = s.isPaused(), min(max(2*c.interval, Tick), earlyAnswerTime)
		s.t.SetTimeout(c.interval)
	case peer.Side == ClientSide:
		s.MarkIncomplete()
		s.end(wsproto.CodeAbnormal, os.ErrDeadlineExceeded)
	case c.HoldsFIN:
		reset(s)
	default:
		s.t.CloseFast()
	}
}

// hasWaitedForFIN reports whether the other side's close is to be answered although the peer has sent no FIN, which some
// never do. Only a backlog and a reply delay that. Once our FIN is out, a backlog is delivered in full, since the peer
// may have finished and could not be told of a loss.
func (c *streamClosing) hasWaitedForFIN(w *Worker, peer *ClosingPeer) bool {
	switch {
	case c.HoldsFIN:
		return since(w, c.clock.began) >= backlogTime
	case peer.IsPaused && c.clock.countsPauses(w.Ticks(), peer):
		return false
	}
	return !c.owesReply || since(w, c.clock.held) >= earlyAnswerTime
}

// hasReplyTime reports whether to keep a closing backend connection open for further replies. The limit, replyTime,
// restarts with each reply that reaches the client.
func (c *streamClosing) hasReplyTime(s *Stream, peer *ClosingPeer) bool {
	if peer.Side == ClientSide || !peer.IsAwaited() {
		return false
	}
	if peer.IsIgnored {
		return s.wasSentWithin(replyTime)
	}
	return peer.IsPaused || since(s.Worker(), c.readAt) < replyTime || s.wasSentWithin(replyTime)
}
