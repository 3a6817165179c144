package front

import (
	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An upload is an HTTP request whose body carries the client's messages of an emulated WebSocket. The worker reuses it.
type upload struct {
	emulation.Upload
	pendingRequest
	owned bool // The response settings have been copied, and no longer point into the read buffer.
	mark  reuse.Mark
}

// maxIdleUploads bounds a worker's free list of uploads.
const maxIdleUploads = 64

func (u *upload) reset() {
	u.Reset()
	u.pendingRequest, u.owned = pendingRequest{}, false
}

// upstream starts serving a request with which the client of an emulated WebSocket sends messages.
func (x *exchange) upstream(req *request) outcome {
	req.form, req.purpose = formEmulated, forMessages
	x.w.inheritSessionOwners(req)
	if then, ok := x.admit(req); !ok {
		return then
	}
	if err := x.beginUpload(req, http1.BodyOf(req.Head)); err != nil {
		req.close = req.close || req.Head.HasBody()
		return x.refuseWSE(err)
	}
	if x.up.Stall() {
		x.up.own()
		x.keepBytes(req.early())
		return waits
	}
	if len(req.early()) == 0 {
		x.proceed(req.Head)
	}
	return x.receive(req.raw, req.headLen)
}

// enveloped serves an upload of emulated WebSocket messages whose HTTP request was wrapped in the body of another
// request.
func (x *exchange) enveloped(req *request) outcome {
	if err := x.beginUpload(req, http1.Body{Left: int64(len(req.body))}); err != nil {
		return x.refuseWSE(err)
	}
	next := x.next
	then := x.receive(req.body, 0)
	x.next = next
	return then
}

// isBeyondLimit reports whether the emulated WebSocket that req uploads to is over its rate limit, so that req has to
// be delayed.
func (w *Worker) isBeyondLimit(req *request) bool {
	s := w.sessionOf(req)
	return s != nil && s.DelaysEnvelope()
}

// beginUpload starts reading a request body that carries messages of an emulated WebSocket. It returns an error if the
// session refuses the upload.
func (x *exchange) beginUpload(req *request, b http1.Body) error {
	s := x.w.sessionOf(req)
	if s != nil {
		if err := s.CheckUpstream(req.emulatedHead()); err != nil {
			return err
		}
	} else if !x.w.Emulation.HasExpired(&req.target.Emulated.ID) {
		return wse.ErrGone
	}
	u, mark := x.w.uploads.Get()
	u.pendingRequest, u.mark = pendingRequest{x, *req.delivery}, mark
	u.Begin(x.w.Emulation, s, u, b, req.contentType(), req.via == httpxe.Enveloped)
	x.up, x.lastSession = u, s
	return nil
}

// receive passes the body bytes in p[at:] to the upload, and prepares the response if the body ends or is invalid.
func (x *exchange) receive(p []byte, at int) outcome {
	u := x.up
	n, isComplete, err := u.Receive(p[at:])
	at += n
	switch {
	case err != nil:
		x.w.res.begin(u.delivery)
		x.w.res.close = true
		u.Abort(err)
		x.endUpload()
		return x.refuseWSE(err)
	case isComplete:
		x.next, x.bodyUnread = int32(at), false
		x.w.res.begin(u.delivery)
		x.endUpload()
		wse.Accepted(&x.w.res.Reply)
		return answered
	}
	u.own()
	if at < len(p) {
		x.keepBytes(p[at:])
	} else {
		x.releaseHeld()
	}
	return waits
}

// endUpload closes the current upload and frees it for reuse.
func (x *exchange) endUpload() {
	u := x.up
	x.up = nil
	u.Close()
	x.w.uploads.Put(u, u.mark)
}

// continueUpload handles p, further bytes from a client that is uploading messages of an emulated WebSocket.
func (x *exchange) continueUpload(p []byte) {
	if x.held != nil {
		p = buffers.Append(x.held, p).B
	}
	if x.up.Stall() {
		x.keepBytes(p)
		return
	}
	if x.receive(p, 0) == answered && x.answer() {
		x.serveRequests(p[x.next:])
	}
}

// own copies the response settings out of the read buffer, so that they stay valid while the upload waits.
func (u *upload) own() {
	if !u.owned {
		u.delivery.own()
		u.owned = true
	}
}

// Resume continues a paused upload, by scheduling its buffered body bytes to be processed on the event loop.
func (u *upload) Resume() {
	x, gen := u.x, u.x.gen
	if x.held == nil {
		return
	}
	x.w.Loop.Post(func() {
		if x.gen == gen && x.up != nil && x.held != nil {
			x.continueUpload(nil)
		}
	})
}
