package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An upload is an HTTP request whose body carries the client's messages of an emulated WebSocket. The session sees it
// as an [streaming.Pending]. The [wseHandler] reuses it.
type upload struct {
	streaming.Upload
	delivery
	h     *wseHandler
	conn  uploadConn
	t     session.Transport
	owned bool // The response settings have been copied, and no longer point into the read buffer.
	mark  reuse.Mark
}

// An uploadConn has the methods of an HTTP connection that an [upload] uses to read a body in pieces, to respond, and
// to continue with the next request.
type uploadConn interface {
	emulated() *wseState
	buffered() *inputBuffer
	generation() uint32
	proceed(r *http1.Request)
	finishBody(next int)
	answer() bool
	serveRequests(p []byte)
	snapshotRequest(d *delivery, p session.Passage) (session.RequestSnapshot, bool)
}

// maxIdleUploads bounds a worker's free list of uploads.
const maxIdleUploads = 64

func (u *upload) reset() {
	u.Reset()
	u.delivery, u.h, u.conn, u.t, u.owned = delivery{}, nil, nil, nil, false
}

// upstream starts serving a request with which the client of an emulated WebSocket sends messages.
func (h *wseHandler) upstream(c wseConn, req *request) outcome {
	req.form, req.purpose = formEmulated, forMessages
	h.inheritSessionOwners(req)
	if then, ok := c.admit(req); !ok {
		return then
	}
	u, err := h.beginUpload(c, req, http1.BodyOf(req.Head))
	if err != nil {
		req.close = req.close || req.Head.HasBody()
		return h.w.res.refuseWSE(err)
	}
	if u.Stall() {
		u.own()
		c.buffered().set(req.early())
		return waits
	}
	if len(req.early()) == 0 {
		c.proceed(req.Head)
	}
	headLen := req.headLen
	n, isComplete, then := u.receive(req.early())
	if isComplete {
		c.finishBody(headLen + n)
	}
	return then
}

// enveloped serves an upload of emulated WebSocket messages whose HTTP request was wrapped in the body of another
// request.
func (h *wseHandler) enveloped(c uploadConn, req *request) outcome {
	u, err := h.beginUpload(c, req, http1.Body{Left: int64(len(req.body))})
	if err != nil {
		return h.w.res.refuseWSE(err)
	}
	_, _, then := u.receive(req.body)
	return then
}

// isBeyondLimit reports whether the emulated WebSocket that req uploads to is over its rate limit, so that req has to
// be delayed.
func (h *wseHandler) isBeyondLimit(req *request) bool {
	s := h.sessionOf(req)
	return s != nil && s.DelaysEnvelope()
}

// beginUpload starts reading a request body that carries messages of an emulated WebSocket. It returns an error if the
// session refuses the upload.
func (h *wseHandler) beginUpload(c uploadConn, req *request, b http1.Body) (*upload, error) {
	s := h.sessionOf(req)
	if s != nil {
		if err := s.CheckUpstream(req.emulatedHead()); err != nil {
			return nil, err
		}
	} else if !h.w.Emulation.HasExpired(&req.target.Emulated.ID) {
		return nil, wse.ErrGone
	}
	u, mark := h.uploads.Get()
	u.delivery, u.h, u.conn, u.t, u.mark = *req.delivery, h, c, req.Client, mark
	u.Begin(h.w.Emulation, s, u, b, req.contentType(), req.via == httpxe.Enveloped)
	state := c.emulated()
	state.up, state.session = u, s
	return u, nil
}

// receive passes the body bytes in p to the session, and returns how many it has consumed. If the body is complete or
// invalid, it prepares the response and frees u. Otherwise it buffers the rest of p.
func (u *upload) receive(p []byte) (n int, isComplete bool, then outcome) {
	w := u.h.w
	n, isComplete, err := u.Receive(p)
	switch {
	case err != nil:
		w.res.begin(u.delivery)
		w.res.close = true
		u.Abort(err)
		u.end()
		return n, false, w.res.refuseWSE(err)
	case isComplete:
		w.res.begin(u.delivery)
		u.end()
		wse.Accepted(&w.res.Reply)
		return n, true, answered
	}
	u.own()
	if in := u.conn.buffered(); n < len(p) {
		in.set(p[n:])
	} else {
		in.release(w)
	}
	return n, false, waits
}

// end detaches u from its connection and its session, and frees it for reuse.
func (u *upload) end() {
	u.conn.emulated().up = nil
	u.Close()
	u.h.uploads.Put(u, u.mark)
}

// data handles p, further bytes from the client. After the end of the body it responds, and has the connection serve
// any pipelined requests.
func (u *upload) data(p []byte) {
	c := u.conn // Save the connection now, because receive may free u.
	in := c.buffered()
	if !in.isEmpty() {
		p = buffers.Append(in.buf, p).B
	}
	if u.Stall() {
		in.set(p)
		return
	}
	n, isComplete, then := u.receive(p)
	if isComplete {
		c.finishBody(n)
	}
	if then == answered && c.answer() {
		c.serveRequests(p[n:])
	}
}

// own copies the response settings out of the read buffer, so that they stay valid while the upload waits.
func (u *upload) own() {
	if !u.owned {
		u.delivery.own()
		u.owned = true
	}
}

// Conn returns the connection on which the request has arrived.
func (u *upload) Conn() session.Transport { return u.t }

// Snapshot returns the request's snapshot for a binary upgrade, and reports whether the new process can take over its
// connection.
func (u *upload) Snapshot(p session.Passage) (session.RequestSnapshot, bool) {
	return u.conn.snapshotRequest(&u.delivery, p)
}

// Resume continues a paused upload, by scheduling its buffered body bytes to be processed on the event loop.
func (u *upload) Resume() {
	c, gen := u.conn, u.conn.generation()
	if c.buffered().isEmpty() {
		return
	}
	u.h.w.Loop.Post(func() {
		if up := c.emulated().up; c.generation() == gen && up != nil && !c.buffered().isEmpty() {
			up.data(nil)
		}
	})
}
