package emulation

import (
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/session"
)

const (
	// minEmulatedMessage is the size in bytes of an empty message of an emulated WebSocket.
	minEmulatedMessage = 2
	// minUploadSlice keeps a large message from being decoded a few bytes at a time when few tokens are left. The empty
	// messages that fit into it are paid for afterwards.
	minUploadSlice = 16
	// throttlePoll bounds the wait of an upstream request, so that it notices a reset, or a reload that raises its limit.
	throttlePoll = time.Second
)

// meter returns nil if nothing limits the upload.
func (u *Upload) meter() *clientlimit.Meter {
	if u.s == nil || u.s.Discards() {
		return nil
	}
	return u.s.Meter()
}

// decodeWith is decode, and charges m unless that is nil.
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

// throttle stops reading an upstream request that is beyond the limits, until the timer of its connection fires.
func (u *Upload) throttle(m *clientlimit.Meter) {
	wait, option := m.Wait()
	if !u.throttled {
		u.s.ReportThrottled(u.s.remote, option)
	}
	u.throttled = true
	u.req.Conn().Pause()
	u.req.Conn().SetTimeout(min(wait, throttlePoll))
}

// IsThrottled reports whether the timer of the connection is for Wake.
func (u *Upload) IsThrottled() bool { return u.throttled }

// Wake reports whether a throttled upload may go on with the held bytes. The connection is read again when all have passed.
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

// DelaysEnvelope reports whether an upstream request in an envelope has to wait. An envelope is decoded whole, and paid for by
// the wait of the next one.
func (s *WebSocket) DelaysEnvelope() bool {
	m := s.Meter()
	if m == nil || s.w.allowance(m, 1) > 0 {
		return false
	}
	_, option := m.Wait()
	s.set(modePinged, false) // its pong may be in the request
	s.ReportThrottled(s.remote, option)
	return true
}
