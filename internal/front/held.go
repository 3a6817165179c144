package front

import "github.com/kzfast/kzfast/internal/util/buffers"

// This file buffers the input that a connection cannot serve yet: an incomplete request, a request that waits for a
// login or a backend, and any pipelined requests behind it.
//
//	held.B:  served │ not served
//	            heldStart
//
// Bytes stay in place while the requests before them are served, so that a pipeline is not copied once for each request.

func (x *exchange) heldBytes() []byte {
	if x.held == nil {
		return nil
	}
	return x.held.B[x.heldStart:]
}

// hold replaces the connection's buffered input with p, to be served later. It avoids a copy if p already is the tail
// of the buffer and takes up more than half of it.
func (x *exchange) hold(p []byte) {
	if len(p) == 0 {
		x.releaseHeld()
		return
	}
	if w := x.w; x.held == nil && endsWith(w.serving, p) {
		x.held, w.serving = w.serving, nil
	}
	if endsWith(x.held, p) && len(p) > len(x.held.B)/2 {
		x.heldStart = int32(len(x.held.B) - len(p))
		return
	}
	x.keepBytes(p)
}

// endsWith reports whether p aliases the last bytes of b. p must not be empty.
func endsWith(b *buffers.Buffer, p []byte) bool {
	return b != nil && len(b.B) >= len(p) && &b.B[len(b.B)-len(p)] == &p[0]
}

// keepBytes replaces the connection's buffered input with a copy of p, at the start of the buffer.
func (x *exchange) keepBytes(p []byte) {
	x.held, x.heldStart = buffers.Set(x.held, p), 0
}

// park buffers p, the input to serve after the pending response, and pauses reading if too much is buffered. Every
// response resumes reading, so the limit has to be checked each time.
func (x *exchange) park(p []byte) {
	x.hold(p)
	if x.hasFullPipeline() {
		x.t.Pause()
	}
}

func (x *exchange) hasFullPipeline() bool {
	size := len(x.heldBytes())
	if x.visit != nil {
		size -= x.visit.retryLen
	}
	return size >= maxParked
}

// serveHeld serves the buffered requests. Meanwhile the buffer is stored in Worker.serving, so that unserved input can
// be buffered again without a copy.
func (x *exchange) serveHeld() {
	w, p := x.w, x.heldBytes()
	outer := w.serving // Calls can nest, because a response may end while its request is being served.
	w.serving = x.takeHeld()
	x.serveRequests(p)
	w.Reuse.Release(w.serving)
	w.serving = outer
}

// takeHeld detaches and returns the buffer of unserved input, or nil. The caller must release it.
func (x *exchange) takeHeld() *buffers.Buffer {
	b := x.held
	x.held, x.heldStart = nil, 0
	return b
}

func (x *exchange) releaseHeld() {
	if x.held != nil {
		x.w.Reuse.Release(x.takeHeld())
	}
}

// maxParked is the number of bytes of pipelined input at which reading pauses.
const maxParked = 64 << 10

// parkMore buffers more pipelined input while a response is pending.
func (x *exchange) parkMore(p []byte) {
	x.held = buffers.Append(x.held, p)
	if len(x.held.B) >= maxParked {
		x.t.Pause()
	}
}
