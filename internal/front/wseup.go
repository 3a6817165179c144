package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An upload is an upstream request whose content is served as it arrives
// (protocol.md §6.4). The worker reuses it.
type upload struct {
	s    *emulated // nil once the session has ended under it
	x    *exchange
	dec  wse.Decoder
	opts wse.Options
	body http1.Body
	delivery
	late  int  // bytes since the session has ended under it
	owned bool // delivery owns its bytes

	enveloped bool // all of the content is decoded at once
	throttled bool // the exchange holds bytes that are beyond the limits of the route
	mark      reuse.Mark
}

// maxLate bounds them: what is left of a body that was in order is RECONNECT, in any encoding.
const maxLate = 32

var errUpstream = &http1.StatusError{Status: 400, Reason: "Bad Request"}

// upstream begins an upstream request.
func (x *exchange) upstream(req *request) outcome {
	req.form, req.purpose = formEmulated, forMessages
	x.w.joinEmulated(req)
	if then, ok := x.admit(req); !ok {
		return then
	}
	p, n := req.raw, req.headLen
	s, err := x.w.sessionOf(req)
	if err == nil {
		err = s.startUpstream(req)
	}
	if err != nil {
		req.close = req.close || req.Head.HasBody()
		return x.refuseWSE(err)
	}
	u := x.beginUpload(s, req, http1.BodyOf(req.Head))
	if s.is(modePaused) {
		u.own()
		x.keepBytes(p[n:])
		x.stall()
		return waits
	}
	if n == len(p) {
		x.proceed(req.Head)
	}
	return x.receive(p, n)
}

// enveloped serves an upstream request that came in an envelope.
func (x *exchange) enveloped(req *request) outcome {
	s, err := x.w.sessionOf(req)
	if err == nil {
		err = s.startUpstream(req)
	}
	if err != nil {
		return x.refuseWSE(err)
	}
	x.beginUpload(s, req, http1.Body{Left: int64(len(req.body))}).enveloped = true
	next := x.next
	then := x.receive(req.body, 0)
	x.next = next
	return then
}

// joinEmulated gives the request for a data URL the owners of its session.
func (w *Worker) joinEmulated(req *request) {
	if s, err := w.sessionOf(req); err == nil {
		req.owners = w.ownersOf(s)
	}
}

// sessionOf finds the session of a data URL.
func (w *Worker) sessionOf(req *request) (*emulated, error) {
	s := w.emulated[req.target.Emulated.ID]
	if s == nil || s.enc != req.target.Emulated.Encoding || s.route.Name != req.route.Name {
		return nil, wse.ErrGone
	}
	return s, nil
}

// startUpstream judges an upstream request; a bad one ends the session.
func (s *emulated) startUpstream(req *request) error {
	err := s.number(req, &s.upSeq)
	switch {
	case err != nil:
	case string(req.Method) != "POST":
		err = wse.MethodError(req.Method)
	case s.up != nil, s.is(modePeerClosed):
		err = errUpstream
	}
	if err != nil {
		s.reset()
	}
	return err
}

// number checks the sequence number of a request.
func (s *emulated) number(req *request, q *wse.Sequence) error {
	n, present, err := wse.RequestSequence(req.header("X-Sequence-No"), &req.target.Params)
	if err != nil {
		return err
	}
	return q.Advance(n, present)
}

// beginUpload starts to read the content of an upstream request.
func (x *exchange) beginUpload(s *emulated, req *request, b http1.Body) *upload {
	u, mark := x.w.uploads.Get()
	u.mark = mark
	u.s, u.x, u.body, u.delivery = s, x, b, *req.delivery
	u.opts = s.uploadOptions(s.enc.Upstream(req.contentType()))
	s.up, x.up, x.lastSession = u, u, s
	return u
}

func (s *emulated) uploadOptions(layers wse.Layers) wse.Options {
	r := s.route
	return wse.Options{Layers: layers, MaxMessage: maxMessage(r), Ping: s.is(modePing), NoUTF8: r.Options.Limits.NoUTF8}
}

func maxMessage(r *Route) int64 {
	switch n := r.Options.Limits.MaxMessage; {
	case n < 0:
		return 0
	case n == 0:
		return wsproto.DefaultMaxMessage
	default:
		return n
	}
}

// receive serves the content that begins at p[at:].
func (x *exchange) receive(p []byte, at int) outcome {
	u := x.up
	for !u.body.Done() && at < len(p) {
		next, meter := p[at:], u.meter()
		if meter != nil && !u.enveloped {
			if next = next[:u.s.allowance(meter, len(next))]; len(next) == 0 {
				return x.throttleUpload(meter, p[at:])
			}
		}
		data, n, err := u.body.Next(next)
		at += n
		if err == nil && len(data) > 0 {
			err = u.decodeWith(meter, data)
		}
		if err != nil {
			return x.breakUpload(err)
		}
	}
	x.unthrottleUpload()
	if !u.body.Done() {
		u.own()
		x.releaseHeld()
		if u.s != nil && u.s.is(modePaused) {
			x.stall()
		} else {
			x.t.SetTimeout(contentTimeout)
		}
		return waits
	}
	if err := u.dec.End(); err != nil {
		return x.breakUpload(err)
	}
	x.next, x.bodyUnread = int32(at), false
	x.w.res.begin(u.delivery)
	x.endUpload()
	wse.Accepted(&x.w.res.Reply)
	return answered
}

// decode delivers the messages in p.
func (u *upload) decode(p []byte) error {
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
		case u.s.floods(p[:n], &f, u.dec.Held()-held, u.opts.Layers):
			return errCommands
		case u.dec.Held() > held || f.Op == wse.OpText || f.Op == wse.OpBinary:
			u.s.heard()
		}
		if !ok {
			return nil
		}
		p = p[n:]
		if u.s != nil {
			u.s.frame(&f)
		}
	}
}

// heard notes that a message, or a part of one, has arrived. The client's pong or CLOSE may wait behind it.
func (s *emulated) heard() {
	if s.set(modePinged, false); s.clock != nil {
		s.clock.Heard(s.w.Worker)
	}
}

// frame handles one frame from the client.
func (s *emulated) frame(f *wse.Frame) {
	switch f.Op {
	case wse.OpPing:
		s.pong()
	case wse.OpPong:
		s.set(modePinged, false)
	case wse.OpClose:
		s.peerClosed()
	case wse.OpText, wse.OpBinary:
		if s.Discards() {
			s.Loses()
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

// breakUpload refuses the request under way, which ends its session and its
// connection.
func (x *exchange) breakUpload(err error) outcome {
	s := x.up.s
	x.w.res.begin(x.up.delivery)
	x.w.res.close = true
	x.endUpload()
	if s != nil {
		s.Fails(err)
		s.reset()
	}
	return x.refuseWSE(err)
}

// endUpload lets go of the upload.
func (x *exchange) endUpload() {
	u := x.up
	x.up = nil
	if s := u.s; s != nil {
		s.up = nil
		if s.is(modePaused) {
			x.t.Resume()
		}
	}
	x.w.uploads.Put(u, u.mark)
}

func (u *upload) reset() {
	u.dec.Reset()
	buffer := u.dec.TakeBuffer()
	if cap(buffer) > maxIdleBuffer {
		buffer = nil
	}
	*u = upload{}
	u.dec.SetBuffer(buffer)
}

// Bounds of what a worker keeps of ended uploads.
const (
	maxIdleUploads = 64
	maxIdleBuffer  = 64 << 10 // bytes of each
)

// uploading handles what arrives while an upload is under way.
func (x *exchange) uploading(p []byte) {
	if x.held != nil {
		p = buffers.Append(x.held, p).B
	}
	if s := x.up.s; s != nil && s.is(modePaused) {
		x.keepBytes(p)
		x.stall()
		return
	}
	if x.receive(p, 0) == answered && x.answer() {
		x.serveRequests(p[x.next:])
	}
}

// own makes the answer independent of the bytes the request stands in.
func (u *upload) own() {
	if !u.owned {
		u.delivery.own()
		u.owned = true
	}
}

// stall stops reading an upload for a service that takes no more. However
// long it takes, that is not the client's fault.
func (x *exchange) stall() {
	x.up.throttled = false
	x.t.Pause()
	x.t.SetTimeout(0)
}

// unpause goes on with an upload whose session may be delivered to again.
func (x *exchange) unpause() {
	if x.up != nil && x.up.throttled { // its timer goes on with it
		return
	}
	x.t.Resume()
	x.t.SetTimeout(contentTimeout)
	if x.held == nil {
		return
	}
	gen := x.gen
	x.w.Loop.Post(func() {
		if x.gen == gen && x.up != nil && x.held != nil {
			x.uploading(nil)
		}
	})
}

// pong answers the client's latest ping, once it has little left to read.
func (s *emulated) pong() {
	if s.set(modePongDue, s.Over()); s.State == session.StateOpen && !s.is(modePongDue) {
		s.w.Out = wse.AppendPong(s.w.Out[:0], s.enc)
		s.write(s.w.Out)
	}
}
