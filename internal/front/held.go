package front

import "github.com/kzfast/kzfast/internal/util/buffers"

// An exchange holds the bytes that it cannot serve yet: an incomplete request, one that waits, and those pipelined behind it.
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

// hold makes p all that is held. If p is the end of the bytes being served, it moves only once it is the smaller part of them.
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

// endsWith reports whether p, which is not empty, is the memory at the end of b.
func endsWith(b *buffers.Buffer, p []byte) bool {
	return b != nil && len(b.B) >= len(p) && &b.B[len(b.B)-len(p)] == &p[0]
}

// keepBytes is hold that always moves p to the front of held.B.
func (x *exchange) keepBytes(p []byte) {
	x.held, x.heldStart = buffers.Set(x.held, p), 0
}

// park holds p, the bytes to be served after the pending response; parking appends to them. Every response resumes reading,
// so park has to stop it again while enough requests wait.
func (x *exchange) park(p []byte) {
	if x.hold(p); x.hasFullPipeline() {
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

// serveHeld serves the requests in held. The worker has the buffer meanwhile, and hold may take it back.
func (x *exchange) serveHeld() {
	w, p := x.w, x.heldBytes()
	outer := w.serving // a response may end while its request is being served
	w.serving = x.takeHeld()
	x.serveRequests(p)
	w.Reuse.Release(w.serving)
	w.serving = outer
}

// takeHeld gives the buffer to the caller.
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

// maxParked bounds in bytes what is read behind a request whose answer is to come.
const maxParked = 64 << 10

// parking keeps what has arrived behind a request whose answer is to come.
func (x *exchange) parking(p []byte) {
	x.held = buffers.Append(x.held, p)
	if len(x.held.B) >= maxParked {
		x.t.Pause()
	}
}
