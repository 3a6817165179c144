package emulation

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

const (
	// minEmulatedMessage is the size in bytes of an empty message of an emulated WebSocket.
	minEmulatedMessage = 2
	// minUploadSlice is the smallest number of bytes decoded at a time, so that a large message is not decoded in tiny
	// pieces when few rate limit tokens are left. Any empty messages in such a slice are charged afterwards.
	minUploadSlice = 16
	// throttlePoll is the longest that a rate-limited upstream request waits between checks, so that it notices a
	// connection reset, or a reload that raises its limit.
	throttlePoll = time.Second
)

// meter returns the rate limiter of the upload's client, or nil if no limit applies.
func (u *Upload) meter() *clientlimit.Meter {
	if u.s == nil || u.s.Discards() {
		return nil
	}
	return u.s.Meter()
}

// decodeWith is like decode, and also charges the messages and bytes to m unless m is nil.
func (u *Upload) decodeWith(m *clientlimit.Meter, p []byte) error {
	if m == nil {
		return u.decode(p)
	}
	in := &u.s.In
	before := in.Messages
	err := u.decode(p)
	m.Charge(int(in.Messages-before), len(p))
	return err
}

// allowance returns how many bytes of an upstream request may be decoded now, at most n.
func (w *Table) allowance(m *clientlimit.Meter, n int) int {
	messages, bytes := m.Allowance(w.Uptime())
	if messages == 0 {
		return 0
	}
	return min(n, bytes, max(minUploadSlice, min(messages, n)*minEmulatedMessage))
}

// throttle stops reading an upstream request that has exceeded the rate limit, until the timer of its connection fires.
func (u *Upload) throttle(m *clientlimit.Meter) {
	wait, option := m.Wait()
	if !u.throttled {
		u.s.ReportThrottled(u.s.RemoteAddr(), option)
	}
	u.throttled = true
	u.req.Conn().Pause()
	u.req.Conn().SetTimeout(min(wait, throttlePoll))
}

// IsThrottled reports whether the upload is waiting for the rate limit. If so, the caller must call Wake when the
// connection's timer fires.
func (u *Upload) IsThrottled() bool { return u.throttled }

// Wake reports whether a throttled upload may continue with its buffered bytes. Reading from the connection resumes
// once all of them are decoded.
func (u *Upload) Wake() bool {
	if u.req.Conn().CheckReset() {
		return false
	}
	if u.isPaused() {
		u.req.Conn().SetTimeout(session.Tick)
	}
	return !u.isPaused()
}

func (u *Upload) unthrottle() {
	if u.throttled {
		u.throttled = false
		u.req.Conn().Resume()
	}
}

// DelaysEnvelope reports whether an upstream request that is wrapped in an envelope has to wait for the rate limit.
// Such a request is decoded all at once, so exceeding the limit delays the next request instead.
func (s *WebSocket) DelaysEnvelope() bool {
	m := s.Meter()
	if m == nil || s.w.allowance(m, 1) > 0 {
		return false
	}
	_, option := m.Wait()
	s.set(modePinged, false) // the client's pong may be in the delayed request
	s.ReportThrottled(s.RemoteAddr(), option)
	return true
}
