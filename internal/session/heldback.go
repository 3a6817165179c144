package session

import "time"

// A peer that we have stopped reading from keeps the rest of its transfer in its own kernel, where we cannot see it. Its
// silence after the pause is therefore no sign that it has finished, until it has had the time to start again.

const (
	// restartTime covers a round trip and a first retransmission.
	restartTime = 500 * time.Millisecond
	// minHeldBack is the number of bytes from which a transfer can fill a receive window.
	minHeldBack = 16 << 10
)

// isHeldBack reports whether the peer of a byte stream may have bytes that wait for us to read them.
func (s *Stream) isHeldBack() bool {
	throttle, _ := s.t.(*Throttle)
	switch {
	case s.isPaused():
		return true
	case s.IsDatagrams():
		return false
	case throttle != nil && (throttle.waiting || s.isRestarting(throttle.resumedAt)):
		return true
	}
	return s.isRestarting(s.resumedAt) || unreadBytes(s.t) >= MinBacklogRead
}

// isRestarting reports whether the peer may have yet to notice the end of a pause at that tick, which is 0 for none.
func (s *Stream) isRestarting(resumedAt uint32) bool {
	if resumedAt == 0 || s.In.Bytes < minHeldBack || s.t.HasEOF() {
		return false
	}
	since := DurationOf(s.Worker().Ticks() - resumedAt)
	if since >= MaxReadTime {
		return false
	}
	// A full receive buffer drops segments. The sender doubles its timeout with each attempt (RFC 6298 §5.5), so the next
	// may be as far ahead as the first is behind.
	backoff := max(silenceAfterDrops(s.t)-since, 0)
	return since < restartTime+backoff
}
