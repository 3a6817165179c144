package session

import (
	"errors"
	"io"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// This file ends TCP streams without waiting for the peer: after a failure, for a shutdown, or when a peer keeps
// sending although the other side has disconnected.

const (
	// lingerTime is how long a peer may keep sending after the other side has disconnected, before the peer is reset.
	// It applies only if the peer was sent data within the last responseAge. It exists because many clients read an
	// early response only after finishing their upload.
	lingerTime  = 2 * time.Second
	responseAge = time.Second
	// ConnectLinger is how long the reset of a silent client waits for the client's first event. An immediate reset can
	// fail the client's connect, and with it a load balancer's TCP check.
	ConnectLinger = Tick
	// dismissalTime is how long a dismissed peer has to answer our FIN with its own; see [Dismiss].
	dismissalTime = 2 * Tick
)

// A lingerState says whether a peer that keeps sending after the close gets a grace period before the TCP reset.
type lingerState uint8

const (
	lingerUndecided lingerState = iota // No input has been discarded yet.
	lingerOn
	lingerOff
	lingerForFIN // The peer has been dismissed, and is reset unless it closes first.
)

// A StreamFailure says how the connection of a [Stream] has failed.
type StreamFailure uint8

// These are the ways in which a stream's connection can fail. NoFailure means that it is open or has closed cleanly.
const (
	NoFailure StreamFailure = iota
	// WriteRefused means that the peer has ended its direction with a FIN, and a later write to it has failed.
	WriteRefused
	// BrokenOff means that the peer's direction has ended without a FIN, as by a reset or a timeout.
	BrokenOff
)

// Failure returns how the connection failed. It is valid once [Receiver].Closed is called.
func (s *Stream) Failure() StreamFailure {
	switch {
	case s.cause == nil, errors.Is(s.cause, io.EOF):
		return NoFailure
	case s.t.HasEOF(), errors.Is(s.cause, syscall.EPIPE):
		return WriteRefused
	}
	return BrokenOff
}

// hasLostOutput reports whether the connection of s has failed with bytes that its peer has not received.
func hasLostOutput(s *Stream) bool {
	if s.Failure() == BrokenOff || isResetAfterReply(s) {
		return s.t.Congested()
	}
	return s.Failure() == WriteRefused && !s.tail.isOneRecord
}

// isResetAfterReply reports whether a backend has replied to all that it was sent, ended with a close_notify, and reset
// the connection instead of sending a FIN. No write was refused then: that would follow a FIN, and fail with EPIPE.
func isResetAfterReply(s *Stream) bool {
	return s.Side() == BackendSide && s.closing == nil && !s.tail.isUnanswered && errors.Is(s.cause, syscall.ECONNRESET)
}

// PassFailure propagates the failure of one side of a proxied stream by resetting the other side. The reset is sent
// after the data received from the failed side, and after its FIN if it sent one.
func PassFailure(failed, other *Stream) {
	if failed.Failure() == WriteRefused {
		other.HalfClose()
	}
	if hasLostOutput(failed) {
		other.Discarded(nil)
	}
	other.Close(wsproto.CodeAbnormal, "")
}

// noteBulk records the time of a read of n bytes, if that is large enough to suggest an upload in progress.
func noteBulk(s *Stream, n int) {
	if n >= MinBacklogRead {
		s.bulkAt = s.Worker().Ticks()
	}
}

// ForgetUpload records that the backend has read the client's large writes so far, so that a reset does not count them
// as lost.
func ForgetUpload(s *Stream) { s.bulkAt = s.Worker().Ticks() - TicksOf(responseAge) }

// reset makes s end with a TCP reset. If s is a client that was recently uploading, its data is recorded as discarded:
// a backend that closes with unread input resets right after its response, before a failed write could reveal the loss.
// If s is a backend and none of its input has been discarded yet, it gets no grace period for further input, such as a
// greeting that is still in transit.
func reset(s *Stream) {
	hasRecentBulk := s.In.Bytes >= MinBacklogRead && since(s.Worker(), s.bulkAt) < responseAge
	switch {
	case s.Side() == BackendSide && s.linger == lingerUndecided:
		s.linger = lingerOff
	case s.Side() == ClientSide && hasRecentBulk:
		s.Discarded(nil)
	}
	s.t.CloseWithReset()
}

// Cut closes the connection after the queued data, with a reset or a FIN, and does not wait for the peer.
func (s *Stream) Cut(withReset bool) {
	s.Ends(ByServer)
	s.SaveClientAddr()
	s.State, s.closing, s.linger = StateClosing, nil, lingerOff
	if withReset {
		s.t.CloseWithReset()
	}
	s.t.CloseFast()
}

// Dismiss closes the connection of a silent peer that may have more to send. The peer gets a FIN, so that it sees an
// orderly end if it is reading. Unless it closes too, a reset follows, so that its next write fails. After a FIN alone,
// that write would succeed, and be lost.
func Dismiss(s *Stream) {
	isHalfClosed := s.HalfClose()
	s.Cut(isHalfClosed)
	s.linger = lingerForFIN
}

// Discarded records that data from the peer was dropped after the close. p is that data, or nil if it is unknown. It
// always reports true, which lets the connection stay open.
func (s *Stream) Discarded(p []byte) bool {
	if s.Side() == ClientSide {
		s.MarkLost(p)
	}
	switch {
	case s.linger == lingerForFIN:
		s.linger = lingerOff
	case s.linger != lingerUndecided:
	case s.wasSentWithin(responseAge):
		s.linger = lingerOn
	default:
		s.linger = lingerOff
	}
	return true
}

// LingerTime returns how long the peer may keep sending after the close before it is reset. ok is false if the peer
// must not be reset, because it is a backend whose replies are being discarded on purpose.
func (s *Stream) LingerTime() (d time.Duration, ok bool) {
	switch {
	case s.linger == lingerOn:
		d = lingerTime
	case s.linger == lingerForFIN:
		d = dismissalTime
	case s.linger == lingerUndecided && s.Side() == ClientSide && s.In.Bytes == 0 && s.Out.IsEmpty():
		d = ConnectLinger
	}
	return d, s.closing == nil || !s.closing.Discards
}
