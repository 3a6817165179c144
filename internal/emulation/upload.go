package emulation

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An Upload is an upstream request whose body is decoded as it arrives (protocol.md §6.4).
type Upload struct {
	s    *WebSocket // nil once the session has ended under it
	w    *Table
	req  Pending
	dec  wse.Decoder
	opts wse.Options
	body http1.Body
	late int // bytes since the session has ended under it

	enveloped bool // all of the body is decoded at once
	discards  bool // see [Table.expire]
	throttled bool // the server holds bytes that are beyond the limits of the route
}

// maxLate bounds them: what is left of a body that was in order is RECONNECT, in any encoding.
const maxLate = 32

// maxDiscarded bounds them if the upload discards.
const maxDiscarded = 4 << 20

// Begin makes req, which has passed [WebSocket.CheckUpstream], the upstream request of s. s is nil if it [Table.HasExpired].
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

// Receive decodes the part of the body with which p begins, and returns its length. If the body is incomplete then, the
// caller holds the rest of p, which is beyond the limits of the route. An error obliges it to call Abort.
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
		u.req.Conn().SetTimeout(u.w.BodyTimeout)
	}
	return n, u.body.Done(), err
}

func (u *Upload) isPaused() bool { return u.s != nil && u.s.is(modePaused) }

// Stall stops reading the connection if the service takes no more, and reports whether it has. However long that takes, it
// is not the client's fault.
func (u *Upload) Stall() bool {
	if !u.isPaused() {
		return false
	}
	u.throttled = false
	u.req.Conn().Pause()
	u.req.Conn().SetTimeout(0)
	return true
}

// resume goes on with an upload whose session may be delivered to again.
func (u *Upload) resume() {
	if u.throttled { // its timer goes on with it
		return
	}
	u.req.Conn().Resume()
	u.req.Conn().SetTimeout(u.w.BodyTimeout)
	u.req.Resume()
}

// Close lets the session take another upstream request.
func (u *Upload) Close() {
	if u.isPaused() {
		u.req.Conn().Resume()
	}
	if u.s != nil {
		u.s.up, u.s = nil, nil
	}
}

// Abort ends the session of an upload that has failed with err, or whose connection is lost if that is nil.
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
			u.heard()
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

// heard notes that a message, or a part of one, has arrived. The client's pong or CLOSE may wait behind it.
func (u *Upload) heard() {
	u.s.set(modePinged, false)
	if u.s.clock != nil {
		u.s.clock.Heard(u.w.Worker)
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
		s.recv.Frame(s, m)
	}
}

// maxIdleBuffer bounds in bytes the memory that Reset keeps.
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

// pong answers the client's latest ping, once it has little left to read.
func (s *WebSocket) pong() {
	if s.set(modePongDue, s.Over()); s.State == session.StateOpen && !s.is(modePongDue) {
		s.w.Out = wse.AppendPong(s.w.Out[:0], s.enc)
		s.afterWrite(s.put(s.w.Out))
	}
}
