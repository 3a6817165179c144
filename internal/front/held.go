package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A Held is a request to which the [Extension] responds later: when it has something to say, or when it has read the
// body. The connection stays with the HTTP server meanwhile. A [Holder] embeds it.
type Held struct {
	delivery
	x *exchange
}

// A Holder gets the events of a connection whose request it holds.
type Holder interface {
	// Data handles bytes from the client.
	Data(p []byte)
	// Timeout handles the connection's timer. If it reports false, the connection is reset.
	Timeout() bool
	// Cancel is called if the connection ends before the response.
	Cancel()
	held() *Held
}

// A BodyReader is a [Holder] that reads the request body as it arrives. Its Data method must call [Held.Feed].
type BodyReader interface {
	Holder
	// Stall reports whether the reader takes no bytes for now. It calls [Held.Redeliver] when it does again.
	Stall() bool
	// Receive consumes n bytes of the body at the start of p. If the body is incomplete, the server buffers the rest.
	Receive(p []byte) (n int, isComplete bool, err error)
	// Finish fills in the response, after the end of the body or after err. The server then forgets the reader.
	Finish(r *http1.Reply, err error)
}

// Hold returns the state that a [Holder] of r embeds.
func (r *Request) Hold() Held { return Held{delivery: *r.delivery, x: r.conn()} }

func (h *Held) held() *Held { return h } //lint:ignore U1000 Types of other packages embed Held, and so implement Holder.

// Conn returns the connection on which the request has arrived.
func (h *Held) Conn() session.Transport { return h.x.t }

// Wait leaves the request, whose body has been read, unanswered until h calls [Held.Respond].
func (r *Request) Wait(h Holder) Outcome {
	x := r.conn()
	h.held().own()
	x.held = h
	x.bufferPipelined(r.raw[x.in.next:])
	return waits
}

// Data buffers the requests that a client pipelines behind one that waits.
func (h *Held) Data(p []byte) { h.x.appendPipelined(p) }

// Respond sends the response that fill prepares. It saves and restores the worker's shared response, which another
// request may be using.
func (h *Held) Respond(fill func(*http1.Reply)) {
	x, w := h.x, h.x.w
	x.held = nil
	other := w.res
	w.res = response{delivery: h.delivery}
	fill(&w.res.Reply)
	staysOpen := x.answer()
	w.res = other
	if staysOpen {
		x.resumePipelined()
	}
}

// StreamBody passes the request body to b as it arrives, or all at once if [Request.ReadBody] has read it.
func (r *Request) StreamBody(b BodyReader) Outcome {
	h, x, early := b.held(), r.conn(), r.raw[r.headLen:]
	x.held = b
	switch {
	case r.body != nil:
		next := x.in.next
		_, then := h.receive(b, r.body, 0)
		x.in.next = next // ReadBody has found the end of the request.
		return then
	case b.Stall():
		h.own()
		x.in.set(early)
		return waits
	case len(early) == 0:
		x.proceed(r.Head)
	}
	_, then := h.receive(b, early, r.headLen)
	return then
}

// receive passes p, which is at the given offset of the input, to b and returns how much b has consumed. If the body is
// complete or invalid, it prepares the response. Otherwise it buffers the rest of p.
func (h *Held) receive(b BodyReader, p []byte, offset int) (n int, then outcome) {
	x, res := h.x, &h.x.w.res
	n, isComplete, err := b.Receive(p)
	switch {
	case isComplete || err != nil:
		res.begin(h.delivery)
		res.close = res.close || err != nil
		if x.held = nil; err == nil {
			x.in.next, x.bodyUnread = int32(offset+n), false
		}
		b.Finish(&res.Reply, err)
		return n, answered
	case n < len(p):
		x.in.set(p[n:])
	default:
		x.in.release(x.w)
	}
	h.own()
	return n, waits
}

// Feed passes the buffered input and then p to b, which embeds h. After the end of the body it responds, and serves any
// pipelined requests.
func (h *Held) Feed(b BodyReader, p []byte) {
	x := h.x // Save the connection now, because Finish may free b.
	if !x.in.isEmpty() {
		p = buffers.Append(x.in.buf, p).B
	}
	if b.Stall() {
		x.in.set(p)
		return
	}
	if n, then := h.receive(b, p, 0); then == answered && x.answer() {
		x.serveRequests(p[n:])
	}
}

// Redeliver has a later callback pass the buffered input to the holder.
func (h *Held) Redeliver() {
	x, gen := h.x, h.x.gen
	if x.in.isEmpty() {
		return
	}
	x.w.Loop.Post(func() {
		if x.gen == gen && x.held != nil && !x.in.isEmpty() {
			x.held.Data(nil)
		}
	})
}

// Snapshot returns the request's snapshot for a binary upgrade, and reports whether the new process can take over its
// connection.
func (h *Held) Snapshot(p session.Passage) (session.RequestSnapshot, bool) {
	return h.x.snapshotRequest(&h.delivery, p)
}

// RestoreHeld restores a held request of the session s after a binary upgrade. It calls hold for the request's new
// holder, unless the listener is gone.
func (w *Worker) RestoreHeld(k *session.RequestSnapshot, r *Route, p Passage, s *streaming.Core, hold func(Held) Holder) {
	p.Continue(k.Stream, func(t session.Transport) session.Handler {
		port := p.Port(k.Stream, t)
		if port == nil {
			return nil
		}
		x := w.restoreExchange(k, t, port)
		x.held, x.lastSession = hold(Held{delivery: restoreDelivery(k, r), x: x}), s
		return x
	})
}
