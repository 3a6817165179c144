package front

import "github.com/kzfast/kzfast/internal/util/buffers"

// An inputBuffer holds the input that a connection cannot serve yet: an incomplete request, a request that waits for a
// login or a backend, and any pipelined requests behind it.
//
//	buf.B:  served │ not served
//	             start
//
// Bytes stay in place while the requests before them are served, so that a pipeline is not copied for each request.
type inputBuffer struct {
	buf   *buffers.Buffer // buf is nil if nothing is buffered.
	start int32           // start is the offset in buf of the first unserved byte.
	next  int32           // next is the offset of the next request in the input being served, buffered or not.
}

func (b *inputBuffer) isEmpty() bool { return b.buf == nil }

// bytes returns the unserved input.
func (b *inputBuffer) bytes() []byte {
	if b.buf == nil {
		return nil
	}
	return b.buf.B[b.start:]
}

// set replaces the buffered input with a copy of p, at the start of the buffer.
func (b *inputBuffer) set(p []byte) {
	b.buf, b.start = buffers.Set(b.buf, p), 0
}

// take detaches and returns the buffer, or nil. The caller must release it.
func (b *inputBuffer) take() *buffers.Buffer {
	buf := b.buf
	b.buf, b.start = nil, 0
	return buf
}

// release drops the buffered input. Its bytes stay valid until w's current callback returns.
func (b *inputBuffer) release(w *Worker) {
	if b.buf != nil {
		w.Reuse.Release(b.take())
	}
}

// bufferInput replaces the connection's buffered input with p, to be served later. It avoids a copy if p already is the
// tail of the buffer and takes up more than half of it.
func (x *exchange) bufferInput(p []byte) {
	if len(p) == 0 {
		x.in.release(x.w)
		return
	}
	if w := x.w; x.in.isEmpty() && endsWith(w.serving, p) {
		x.in.buf, w.serving = w.serving, nil
	}
	if endsWith(x.in.buf, p) && len(p) > len(x.in.buf.B)/2 {
		x.in.start = int32(len(x.in.buf.B) - len(p))
		return
	}
	x.in.set(p)
}

// endsWith reports whether p aliases the last bytes of b. p must not be empty.
func endsWith(b *buffers.Buffer, p []byte) bool {
	return b != nil && len(b.B) >= len(p) && &b.B[len(b.B)-len(p)] == &p[0]
}

// bufferPipelined buffers p, the input to serve after the pending response, and pauses reading if too much is buffered.
// Every response resumes reading, so the limit has to be checked on each call.
func (x *exchange) bufferPipelined(p []byte) {
	x.bufferInput(p)
	if x.hasFullPipeline() {
		x.t.Pause()
	}
}

// resumePipelined resumes reading after a response that was sent from outside the connection's own callbacks. Pipelined
// requests are served in a later callback, because the current one may be using the worker's request.
func (x *exchange) resumePipelined() {
	x.t.SetTimeout(x.idleTimeout())
	if x.in.isEmpty() {
		return
	}
	x.t.Resume()
	gen := x.gen
	x.w.Loop.Post(func() {
		if x.gen == gen && x.held == nil && !x.in.isEmpty() {
			x.Data(nil)
		}
	})
}

func (x *exchange) hasFullPipeline() bool {
	size := len(x.in.bytes())
	if x.rc != nil {
		size -= x.rc.retryLen
	}
	return size >= maxPipelinedBytes
}

// serveBuffered serves the buffered requests. Meanwhile the buffer is stored in Worker.serving, so that unserved input
// can be buffered again without a copy.
func (x *exchange) serveBuffered() {
	w, p := x.w, x.in.bytes()
	outer := w.serving // Calls can nest, because a response may end while its request is being served.
	w.serving = x.in.take()
	x.serveRequests(p)
	w.Reuse.Release(w.serving)
	w.serving = outer
}

// maxPipelinedBytes is the number of bytes of pipelined input at which reading pauses.
const maxPipelinedBytes = 64 << 10

// appendPipelined buffers more pipelined input while a response is pending.
func (x *exchange) appendPipelined(p []byte) {
	x.in.buf = buffers.Append(x.in.buf, p)
	if len(x.in.buf.B) >= maxPipelinedBytes {
		x.t.Pause()
	}
}
