package emulation

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An Upload is an upstream request whose body is decoded as it arrives (protocol.md §6.4).
type Upload struct {
	s    *WebSocket // nil if the session has ended during the upload
	w    *Table
	req  Pending
	dec  wse.Decoder
	opts wse.Options
	body http1.Body
	late int // bytes received since the session ended

	enveloped bool // the request is wrapped in an envelope, so its body is decoded all at once
	discards  bool // the session has expired, so the body is discarded; see [Table.expire]
	throttled bool // the HTTP server buffers bytes that exceed the route's rate limit
}

// maxLate is the most bytes that an upload may send after its session has ended. By then, a valid body has only its
// final RECONNECT frame left, which fits in any encoding.
const maxLate = 32

// maxDiscarded is the most bytes that are accepted and discarded in an upload of an expired session.
const maxDiscarded = 4 << 20

// Begin makes req, which has passed [WebSocket.CheckUpstream], the upstream request of s. s is nil if the session has
// expired; see [Table.HasExpired].
func (u *Upload) Begin(w *Table, s *WebSocket, req Pending, body http1.Body, contentType []byte, isEnveloped bool) {
	u.s, u.w, u.req, u.body, u.enveloped, u.discards = s, w, req, body, isEnveloped, s == nil
	if s != nil {
		u.opts, s.up = uploadOptions(s, s.enc.Upstream(contentType)), u
	}
}

func uploadOptions(s *WebSocket, layers wse.Layers) wse.Options {
	r := s.Route()
	return wse.Options{Layers: layers, MaxMessage: maxMessage(r), Ping: s.is(modePing), NoUTF8: r.Options.Limits.NoUTF8}
}

func maxMessage(r *session.Route) int64 {
	switch n := r.Options.Limits.MaxMessage; {
	case n < 0:
		return 0
	case n == 0:
		return wsproto.DefaultMaxMessage
	default:
		return n
	}
}

// Receive decodes the body bytes at the start of p, and returns how many it consumed. If the body is still incomplete,
// the caller must buffer the rest of p, which exceeds the route's rate limit. After an error, the caller must call
// Abort.
func (u *Upload) Receive(p []byte) (n int, isComplete bool, err error) {
	for !u.body.Done() && n < len(p) {
		next, meter := p[n:], u.meter()
		if meter != nil && !u.enveloped {
			next = next[:u.w.allowance(meter, len(next))]
		}
		if len(next) == 0 {
			u.throttle(meter)
			return n, false, nil
		}
		data, size, err := u.body.Next(next)
		n += size
		if err == nil && len(data) > 0 {
			err = u.decodeWith(meter, data)
		}
		if err != nil {
			return n, false, err
		}
	}
	u.unthrottle()
	switch {
	case u.body.Done() && !u.discards:
		err = u.dec.End()
	case !u.body.Done() && !u.Stall():
		u.req.Conn().SetTimeout(u.w.bodyTimeout)
	}
	return n, u.body.Done(), err
}

func (u *Upload) isPaused() bool { return u.s != nil && u.s.is(modePaused) }

// Stall stops reading the connection if the service has paused the session, and reports whether it did. No timeout runs
// meanwhile, because the delay is not the client's fault.
func (u *Upload) Stall() bool {
	if !u.isPaused() {
		return false
	}
	u.throttled = false
	u.req.Conn().Pause()
	u.req.Conn().SetTimeout(0)
	return true
}

// resume continues an upload after the service has resumed its session.
func (u *Upload) resume() {
	if u.throttled { // the throttle timer resumes the upload
		return
	}
	u.req.Conn().Resume()
	u.req.Conn().SetTimeout(u.w.bodyTimeout)
	u.req.Resume()
}

// Close detaches the upload from its session, which can then accept another upstream request.
func (u *Upload) Close() {
	if u.isPaused() {
		u.req.Conn().Resume()
	}
	if u.s != nil {
		u.s.up, u.s = nil, nil
	}
}

// Abort ends the session of an upload that has failed with err. err is nil if the connection was lost.
func (u *Upload) Abort(err error) {
	s := u.s
	u.Close()
	if s != nil {
		s.Fails(err)
		s.reset()
	}
}

// decode delivers the messages in p.
func (u *Upload) decode(p []byte) error {
	if u.discards {
		u.late += len(p)
		if u.late > maxDiscarded {
			return wse.ErrGone
		}
		return nil
	}
	var f wse.Frame
	for {
		f = wse.Frame{}
		held := u.dec.Held()
		n, ok, err := u.dec.Next(p, &u.opts, &f)
		switch {
		case err != nil:
			return err
		case u.s == nil:
			if u.late += n; u.late > maxLate || f.Op == wse.OpText || f.Op == wse.OpBinary {
				return errUpstream
			}
		case u.s.commands.floods(u.w.Ticks(), p[:n], &f, u.dec.Held()-held, u.opts.Layers):
			return errCommands
		case u.dec.Held() > held || f.Op == wse.OpText || f.Op == wse.OpBinary:
			u.recordActivity()
		}
		if !ok {
			return nil
		}
		p = p[n:]
		if u.s != nil {
			u.deliver(&f)
		}
	}
}

// recordActivity records that a message, or part of one, has arrived. It counts as a sign of life, because the client's
// pong or CLOSE may be queued behind the message.
func (u *Upload) recordActivity() {
	u.s.set(modePinged, false)
	if u.s.Clock != nil {
		u.s.Clock.Heard(u.w.Worker)
	}
}

// deliver handles one frame from the client.
func (u *Upload) deliver(f *wse.Frame) {
	s := u.s
	switch f.Op {
	case wse.OpPing:
		s.pong()
	case wse.OpPong:
		s.set(modePinged, false)
	case wse.OpClose:
		s.peerClosed()
	case wse.OpText, wse.OpBinary:
		if s.Discards() {
			s.MarkIncomplete()
			return
		}
		op := wsproto.OpBinary
		if f.Op == wse.OpText {
			op = wsproto.OpText
		}
		m := &s.w.frame
		*m = wsproto.Frame{Op: op, Fin: true, Len: int64(len(f.Data)), Data: f.Data}
		s.Received(m)
		s.Receiver.Frame(s, m)
	}
}

// maxIdleBuffer is the largest buffer, in bytes, that Reset retains.
const maxIdleBuffer = 64 << 10

// Reset prepares a closed upload for reuse.
func (u *Upload) Reset() {
	u.dec.Reset()
	buffer := u.dec.TakeBuffer()
	if cap(buffer) > maxIdleBuffer {
		buffer = nil
	}
	*u = Upload{}
	u.dec.SetBuffer(buffer)
}

// pong responds to the client's latest ping. While the output is above its high-water mark, the pong is deferred.
func (s *WebSocket) pong() {
	if s.set(modePongDue, s.Congested()); s.State == session.StateOpen && !s.is(modePongDue) {
		s.w.Out = wse.AppendPong(s.w.Out[:0], s.enc)
		s.afterWrite(s.Put(s.w.Out))
	}
}
