package front

import (
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// throttle puts the traffic limits of the route on an upgrade through a site; h handles the client's connection. A relay
// has none: the member that serves the client applies them. k is the throttle of the old process, or nil.
func (b *bridge) throttle(h session.Handler, f session.Framing, k *session.KeptThrottle) session.Handler {
	if b.client.Conn == nil || b.entry.Tally.Carrier == session.Relays {
		return h
	}
	t, ok := k.Restore(b.entry, b.conn, h, f).(*session.Throttle) // not every transport is comparable
	if ok {
		b.conn, b.client.Conn = t, bridgedClient{transport.Filter{Transport: t}, &b.frames}
	}
	return session.HandlerOf(b.conn, h)
}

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
func (u *upload) meter() *clientlimit.Meter {
	if u.s == nil || u.s.Discards() {
		return nil
	}
	return u.s.Meter()
}

// decodeWith is decode, and charges m unless that is nil.
func (u *upload) decodeWith(m *clientlimit.Meter, p []byte) error {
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
func (s *emulated) allowance(m *clientlimit.Meter, n int) int {
	messages, bytes := m.Allowance(s.w.Uptime())
	if messages == 0 {
		return 0
	}
	return min(n, bytes, max(minUploadSlice, min(messages, n)*minEmulatedMessage))
}

// throttleUpload holds rest, the part of an upstream request that is beyond the limits, until the timer fires.
func (x *exchange) throttleUpload(m *clientlimit.Meter, rest []byte) outcome {
	u := x.up
	wait, option := m.Wait()
	if !u.throttled {
		u.s.ReportThrottled(u.s.remote, option)
	}
	u.own()
	u.throttled = true
	x.keepBytes(rest)
	x.t.Pause()
	x.t.SetTimeout(min(wait, throttlePoll))
	return waits
}

// wakeUpload continues a throttled upstream request. The connection is read again only when all held bytes have passed.
func (x *exchange) wakeUpload() {
	if x.t.CheckReset() {
		return
	}
	if s := x.up.s; s != nil && s.is(modePaused) {
		x.t.SetTimeout(session.Tick)
		return
	}
	x.uploading(nil)
}

// unthrottleUpload reads the connection again.
func (x *exchange) unthrottleUpload() {
	if u := x.up; u.throttled {
		u.throttled = false
		x.t.Resume()
	}
}

// isBeyondLimit reports whether req, an upstream request in an envelope, has to wait. An envelope is decoded whole, and paid
// for by the wait of the next one.
func (w *Worker) isBeyondLimit(req *request) bool {
	s, err := w.sessionOf(req)
	if err != nil {
		return false
	}
	m := s.Meter()
	if m == nil || s.allowance(m, 1) > 0 {
		return false
	}
	_, option := m.Wait()
	s.set(modePinged, false) // its pong may be in the request
	s.ReportThrottled(s.remote, option)
	return true
}
