package session

import (
	"io"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/wsproto"
)

// This file translates the end of a session for a byte stream. Our FIN stands for a Close frame, and a reset for a failure.
// The peer's answer is its own FIN, or else its host's acknowledgement of all that it was sent. Behind a tunnel it is
// the inner gateway's receipt.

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
	s.closing.clock.Start(s.Worker(), s.closingPeer())
	s.t.SetTimeout(Tick)
	return true
}

// Close implements [Channel]. With 1006 the stream ends in a reset, behind what is queued. A backend that may still be
// working keeps its connection meanwhile, because a reply to a closed one would destroy what it has yet to read.
func (s *Stream) Close(code wsproto.Code, _ string) {
	isBackend := s.Side() == BackendSide
	switch {
	case code == wsproto.CodeAbnormal && !s.IsDatagrams():
		s.t.CloseWithReset()
	case isBackend && s.Out.Volume().Bytes == 0: // one that only sends may never close, and has nothing to lose by a reset
		s.t.CloseFast()
	case isBackend && s.mayBeWorking() && (s.closing != nil || s.State == StateOpen && s.beginClosing()):
		s.closing.Discards = true
		s.Resume()
		return
	}
	s.Ends(ByServer)
	s.SaveClientAddr()
	s.State = StateClosing
	s.t.Close()
}

func (s *Stream) mayBeWorking() bool {
	return !s.t.HasEOF() && (s.Out.Workload(s.Worker(), BackendSide).Total() > 0 || s.t.Sending())
}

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

// Drain implements [Session].
func (s *Stream) Drain(code wsproto.Code) bool {
	if s.IsDatagrams() || s.recv.Pair() == nil {
		s.Close(code, "")
		return true
	}
	return s.AwaitsAnswer() || s.CloseWrite(code, "")
}

// IsUnconfirmed implements [Dialed]. A backend that has fallen silent counts only if it has replied to some of its messages, and
// not to all, or was seen to be slow and may still be reading. Any other may be one that never replies and never closes.
func (s *Stream) IsUnconfirmed() bool {
	if s.closing == nil || s.IsReported() {
		return false
	}
	sent, clock := s.Out.Volume(), &s.closing.clock
	hasSkipped := s.In.Messages > 1 && s.In.Messages < sent.Messages // the first may be a greeting
	mayBeReading := s.wasBehind && s.Out.Workload(s.Worker(), BackendSide).Reading > time.Second
	owesReplies := s.In.Bytes < sent.Bytes && (hasSkipped || mayBeReading)
	isReplying := DurationOf(s.Worker().Ticks()-s.closing.readAt) < earlyAnswerTime && s.In.Messages-clock.first.Messages <= s.closingPeer().mostReplies()
	return owesReplies || isReplying
}

// IsLingering reports whether the peer has ignored our FIN, although its host has everything: silently for the close timeout,
// or else for [MaxReadTime].
func (s *Stream) IsLingering() bool {
	c, w := s.closing, s.Worker()
	if c == nil || !c.HasAll {
		return false
	}
	held := DurationOf(w.Ticks() - c.clock.held)
	return min(held, DurationOf(w.Ticks()-c.readAt)) >= w.CloseTimeout || held >= MaxReadTime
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

// readWhileClosing reports whether a read is delivered.
func (s *Stream) readWhileClosing() bool {
	c := s.closing
	c.readAt = s.Worker().Ticks()
	if c.Discards && c.clock.bytesSinceStart(s.closingPeer()) > MaxDiscarded {
		s.t.Close() // which discards at a limited rate
	}
	return !c.Discards
}

func (s *Stream) closingPeer() *ClosingPeer {
	c := s.closing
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
		s.checkClosing()
	case pair != nil:
		pair.Timeout(s)
	}
}

// checkClosing polls for the peer's answer, since no event reports an acknowledgement.
func (s *Stream) checkClosing() {
	c := s.closing
	c.HasAll = !s.IsUndelivered() // first: asking for a lost receipt fails the transport, which then has nothing pending
	peer := s.closingPeer()
	switch {
	case !c.HasAll:
		noteBacklog(s)
	case s.t.HasEOF():
		s.end(wsproto.CodeNormal, io.EOF)
		return
	case peer.Side == ClientSide && !s.isUploading(peer):
		s.end(wsproto.CodeNormal, nil)
		return
	case peer.Side == BackendSide && peer.IsAwaited():
		peer.Pair.AnswerFor(s)
	}
	switch peer = s.closingPeer(); {
	case !c.clock.Look(s.Worker(), peer):
		c.wasPaused, c.interval = s.isPaused(), min(max(2*c.interval, Tick), earlyAnswerTime)
		s.t.SetTimeout(c.interval)
	case peer.Side == ClientSide:
		s.Loses()
		s.end(wsproto.CodeAbnormal, os.ErrDeadlineExceeded)
	default:
		s.t.CloseFast()
	}
}

// isUploading reports whether a client has more to send. One that only trickles counts for half a second.
func (s *Stream) isUploading(peer *ClosingPeer) bool {
	clock := &s.closing.clock
	isEarly := DurationOf(s.Worker().Ticks()-clock.began) < earlyAnswerTime
	read := s.In.Bytes - clock.last.Bytes
	return peer.isPaused() || isHeldBack(s) || read >= MinBacklogRead || read > 0 && isEarly
}

// A peer that we have stopped reading from keeps the rest of its transfer in its own kernel, where we cannot see it. Its
// silence after the pause is therefore no sign that it has finished, until it has had the time to start again.

const (
	// restartTime covers a round trip and a first retransmission.
	restartTime = 500 * time.Millisecond
	// minHeldBack is the number of bytes from which a transfer can fill a receive window.
	minHeldBack = 16 << 10
)

// isHeldBack reports whether the peer of a byte stream may have bytes that wait for us to read them.
func isHeldBack(s *Stream) bool {
	throttle, _ := s.t.(*Throttle)
	switch {
	case s.isPaused():
		return true
	case s.IsDatagrams():
		return false
	case throttle != nil && (throttle.waiting || isRestarting(s, throttle.resumedAt)):
		return true
	}
	return isRestarting(s, s.resumedAt) || transport.UnreadBytes(s.t) >= MinBacklogRead
}

// isRestarting reports whether the peer may have yet to notice the end of a pause at that tick, which is 0 for none.
func isRestarting(s *Stream, resumedAt uint32) bool {
	if resumedAt == 0 || s.In.Bytes < minHeldBack || s.t.HasEOF() {
		return false
	}
	since := DurationOf(s.Worker().Ticks() - resumedAt)
	if since >= MaxReadTime {
		return false
	}
	// A full receive buffer drops segments. The sender doubles its timeout with each attempt (RFC 6298 §5.5), so the next
	// may be as far ahead as the first is behind.
	backoff := max(transport.SilenceAfterDrops(s.t)-since, 0)
	return since < restartTime+backoff
}
