package session

import (
	"io"
	"os"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// This file translates the end of a session for a byte stream. Our FIN stands for a Close frame, and a reset for a failure.
// The peer's answer is its own FIN, or else its host's acknowledgement of all that it was sent. Behind a tunnel it is
// the inner gateway's receipt.

const (
	// replyTime is how long the replies of a backend are read after its last message, once its client has closed. A reply to
	// a closed connection would provoke a reset, which destroys the messages that the backend has yet to read.
	replyTime = 45 * time.Second
	// shutdownReplyTime is how much of replyTime a shutdown waits for.
	shutdownReplyTime = 15 * time.Second
)

// A streamClosing is the state of a [Stream] after CloseWrite. It is its own snapshot.
type streamClosing struct {
	Discards  bool // the peer's bytes reach nobody
	HasAll    bool // its host has acknowledged everything
	clock     CloseClock
	interval  time.Duration // until the next look
	readAt    uint32        // the tick of the latest read, or of the start
	wasPaused bool          // since the last look
}

// HalfClose sends a FIN behind what is queued, and awaits no answer. It reports false if the transport cannot.
func (s *Stream) HalfClose() bool { return !s.IsDatagrams() && s.t.CloseWrite() }

// IsUndelivered reports whether bytes have yet to reach the host of the final end, as far as the transport can tell.
func (s *Stream) IsUndelivered() bool { return awaitsReceipt(s) || s.t.Sending() }

func awaitsReceipt(s *Stream) bool { return s.Out.Volume().Bytes > 0 && s.t.Receipts().IsPending() }

// AwaitsAnswer reports whether the peer is an outer gateway whose FIN stands for a Close frame.
func (s *Stream) AwaitsAnswer() bool { return s.t.HasEOF() && s.t.Receipts().IsRequested() }

// CloseWrite implements [Channel].
func (s *Stream) CloseWrite(code wsproto.Code, _ string) bool {
	switch {
	case s.State != StateOpen:
		return false
	case code == wsproto.CodeAbnormal || !s.beginClosing():
		s.Close(code, "")
	}
	return true
}

func (s *Stream) beginClosing() bool {
	hasAll := !s.IsUndelivered()
	if !s.HalfClose() {
		return false
	}
	if !hasAll && s.Side() == BackendSide {
		s.t.Receipts().Request()
	}
	s.Ends(ByServer)
	s.SaveClientAddr()
	s.State, s.closing = StateClosing, &streamClosing{HasAll: hasAll, interval: Tick, readAt: s.Worker().Ticks(), wasPaused: s.isPaused()}
	s.closing.clock.Start(s.Worker(), s.closing.peer(s))
	s.t.SetTimeout(Tick)
	return true
}

// Close implements [Channel]. With 1006 the stream ends in a reset, behind what is queued. A backend that may still be
// working keeps its connection meanwhile, because a reply to a closed one would destroy what it has yet to read.
func (s *Stream) Close(code wsproto.Code, _ string) {
	isBackend := s.Side() == BackendSide
	switch {
	case code == wsproto.CodeAbnormal && !s.IsDatagrams():
		reset(s)
	case isBackend && s.Out.Volume().Bytes == 0: // one that only sends may never close, and has nothing to lose by a reset
		s.t.CloseFast()
	case isBackend && mayBeWorking(s) && (s.closing != nil || s.State == StateOpen && s.beginClosing()):
		s.closing.Discards = true
		s.Resume()
		return
	}
	s.Ends(ByServer)
	s.SaveClientAddr()
	s.State = StateClosing
	s.t.Close()
}

// mayBeWorking reports whether a backend may have messages left to read.
func mayBeWorking(s *Stream) bool {
	hasWork := s.wasSentWithin(replyTime) || s.Out.Workload(s.Worker(), BackendSide).Total() > 0
	return hasWork && !s.t.HasEOF()
}

// wasSentWithin reports whether bytes were on their way to the peer in the last d.
func (s *Stream) wasSentWithin(d time.Duration) bool {
	if s.Out.IsEmpty() {
		return false
	}
	return since(s.Worker(), s.sentAt) < d || s.t.Sending()
}

func since(w *Worker, tick uint32) time.Duration { return DurationOf(w.Ticks() - tick) }

// Confirm implements [Channel].
func (s *Stream) Confirm(string) {
	if s.AwaitsAnswer() {
		s.t.Receipts().Confirm()
	}
	s.Close(wsproto.CodeNormal, "")
}

// Revoke implements [Session]. The receiver is told at once, since a peer that keeps sending delays the end of its connection.
// It gets the code and the reason that a WebSocket would echo, which confirm nothing.
func (s *Stream) Revoke(code wsproto.Code, reason string) {
	if s.HasBacklog() {
		s.Loses()
		code = wsproto.CodeAbnormal
	}
	DropHeld(s.recv)
	s.Close(code, reason)
	if !s.IsReported() {
		s.Worker().Over(s, wsproto.CodeNormal)
		s.recv.Closed(s, code, []byte(reason))
	}
}

// Drain implements [Session]. A stream that has a backend ends by [ByteStream].Cut instead.
func (s *Stream) Drain(code wsproto.Code) bool {
	s.Close(code, "")
	return true
}

// IsUnconfirmed implements [Dialed].
func (s *Stream) IsUnconfirmed() bool {
	return s.closing != nil && !s.IsReported() && s.wasSentWithin(shutdownReplyTime)
}

// IsLingering reports whether the peer has ignored our FIN, although its host has everything: silently for the close timeout,
// or else for [MaxReadTime].
func (s *Stream) IsLingering() bool {
	c, w := s.closing, s.Worker()
	if c == nil || !c.HasAll {
		return false
	}
	held := since(w, c.clock.held)
	return min(held, since(w, c.readAt)) >= w.CloseTimeout || held >= MaxReadTime
}

// EOF implements [Handler]. The end of one direction is the end of both, unless a pair forwards it.
func (s *Stream) EOF() {
	s.Ends(ByClient)
	if s.AwaitsAnswer() { // also if we have closed first, as in a drain
		s.closing = nil
		s.t.SetTimeout(0)
	}
	switch pair := s.recv.Pair(); {
	case s.IsReported():
	case s.closing != nil && s.IsUndelivered(): // it may yet fail to receive the rest
		return
	case s.closing == nil && pair != nil && pair.ForwardClose(s, wsproto.CodeNormal, nil):
		return
	}
	s.end(wsproto.CodeNormal, io.EOF)
}

// end tells the receiver, and closes the connection.
func (s *Stream) end(code wsproto.Code, cause error) {
	s.cause = cause
	s.finish(code)
	if code == wsproto.CodeAbnormal {
		s.t.CloseWithReset()
	}
	s.t.Close()
}

// noteRead records a read from s, and reports whether it is delivered.
func (c *streamClosing) noteRead(s *Stream) bool {
	c.readAt = s.Worker().Ticks()
	if c.Discards && c.clock.bytesSinceStart(c.peer(s)) > MaxDiscarded {
		s.t.Close() // which discards at a limited rate
	}
	return !c.Discards
}

func (c *streamClosing) peer(s *Stream) *ClosingPeer {
	return &ClosingPeer{
		Side: s.Side(), Channel: s, Pair: s.recv.Pair(), Transport: s.t, Sent: &s.Out, Received: s.In, IsPaused: c.wasPaused, IsIgnored: c.Discards,
		AwaitsReceipt: awaitsReceipt(s),
	}
}

// Timeout implements [Handler].
func (s *Stream) Timeout() {
	switch pair := s.recv.Pair(); {
	case s.IsReported():
	case s.closing != nil:
		s.closing.check(s)
	case pair != nil:
		pair.Timeout(s)
	}
}

// check polls for the peer's answer, since no event reports an acknowledgement.
func (c *streamClosing) check(s *Stream) {
	c.HasAll = !s.IsUndelivered() // first: asking for a lost receipt fails the transport, which then has nothing pending
	peer := c.peer(s)
	switch {
	case !c.HasAll:
		s.sentAt = s.Worker().Ticks()
	case s.t.HasEOF():
		s.end(wsproto.CodeNormal, io.EOF)
		return
	case peer.IsPaused && c.clock.bytesSinceStart(peer) <= MaxDiscarded: // what it has sent before still waits for the other side
	case peer.IsAwaited():
		peer.Pair.AnswerFor(s)
	}
	switch peer = c.peer(s); {
	case !c.clock.Look(s.Worker(), peer), c.hasReplyTime(s, peer):
		c.wasPaused, c.interval = s.isPaused(), min(max(2*c.interval, Tick), earlyAnswerTime)
		s.t.SetTimeout(c.interval)
	case peer.Side == ClientSide:
		s.Loses()
		s.end(wsproto.CodeAbnormal, os.ErrDeadlineExceeded)
	default:
		s.t.CloseFast()
	}
}

// hasReplyTime reports whether a backend is within its replyTime, which starts anew with each reply that reaches the client.
func (c *streamClosing) hasReplyTime(s *Stream, peer *ClosingPeer) bool {
	if peer.Side == ClientSide || !peer.IsAwaited() {
		return false
	}
	if peer.IsIgnored {
		return s.wasSentWithin(replyTime)
	}
	return peer.IsPaused || since(s.Worker(), c.readAt) < replyTime || s.wasSentWithin(replyTime)
}
