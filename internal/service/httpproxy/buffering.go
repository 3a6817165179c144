package httpproxy

import (
	"bytes"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// If Options.BufferBytes is set, no backend is selected until the request body has arrived. Meanwhile the request head
// waits in connection.early, as it does for a queued request, and the body in connection.buffer:
//
//	collecting ──▶ complete, or over a limit ──▶ lease ──▶ the buffer drains at the backend's pace ──▶ the rest is streamed
//
// The client is not paused while its body is buffered, so HTTP/2 flow control never waits for a backend.

// shouldBuffer reports whether to buffer the body of r before selecting a backend. gRPC calls and upgrades are not
// buffered, because they may wait for a response before their body ends. Neither is NTLM, which needs a dedicated
// backend connection.
func (s *acceptHandler) shouldBuffer(rc loophttp.RequestContext, r *http1.Request) bool {
	h := s.h
	switch {
	case !r.HasBody(), r.ContentLength > h.o.BufferBytes:
	case h.backends[0].isGRPC, isGRPC(r), offeredProtocols(r) != "":
	case rc.Attached() != nil, r.HasConnectionAuth("Authorization", "Proxy-Authorization"):
	default:
		return h.hasBufferRoom(rc.Worker(), max(r.ContentLength, 1))
	}
	return false
}

// hasBufferRoom reports whether the gateway's budget for request bodies allows n more bytes, and logs a warning if not.
func (h *Handler) hasBufferRoom(w *session.Worker, n int64) bool {
	if h.o.BufferUsage.Load()+n <= h.o.BufferTotal {
		return true
	}
	if h.logs.First("buffering", w.Loop.Now()) {
		h.o.Logger.Warn("request body not buffered", "reason", "the memory for buffered bodies is in use, so it is streamed", "limit", h.o.BufferTotal,
			"remedy", "raise kz:request.buffer.total in <kz:gateway>")
	}
	return false
}

// beginBuffering starts serving a request whose body is buffered before a backend is selected.
func (s *acceptHandler) beginBuffering(rc loophttp.RequestContext, r *http1.Request) loophttp.RequestHandler {
	h, w := s.h, rc.Worker()
	c := &connection{h: h, pool: h.poolOf(w), w: w, backend: &h.backends[0], lease: s.newLease(rc, false)}
	c.begin(s, rc, rc, r)
	if r.Expect100 { // bufferBody sends the 100 Continue, so the backend must not send another.
		r.DeleteHeader("Expect")
	}
	w.Out = s.appendRequest(w.Out[:0], c, r)
	c.early = buffers.Clone(w.Out)
	c.buffer = &bodyBuffer{BufferState: BufferState{Collecting: true}, usage: h.o.BufferUsage, framing: http1.BodyOf(r)}
	return requestHandler{c}
}

// bufferBody buffers the next bytes of the request body. Once the body is complete or exceeds a limit, it selects a
// backend.
func (c *connection) bufferBody(p []byte, whole bool) {
	if c.req.expectsContinue {
		if c.req.expectsContinue, c.req.continueSent = false, true; len(p) == 0 {
			c.rc.Inform(100, []byte("Continue"), nil)
		}
	}
	b := c.buffer
	b.push(p)
	if b.Complete = whole; !b.Collecting { // Collecting has ended; these bytes were read before the pause took effect.
		return
	}
	b.measure(p)
	switch {
	case whole:
		c.replaceChunksByLength()
	case b.Length <= c.h.o.BufferBytes && c.h.hasBufferRoom(c.w, 0):
		return
	default:
		c.rc.Pause()
	}
	b.Collecting = false
	c.w.Loop.Post(c.restart)
}

// replaceChunksByLength gives a complete chunked body a Content-Length, unless it has trailers, which need chunks.
func (c *connection) replaceChunksByLength() {
	b := c.buffer
	if c.trailers == nil || b.HasTrailers {
		return
	}
	err := c.rewriteHead(func(r *http1.Request) []byte {
		head := appendHead(nil, r, string(r.Target), "", func(name []byte) bool { return http1.IsOneOf(name, "Transfer-Encoding", "Trailer") })
		head = headers.AppendLine(bytes.TrimSuffix(head, []byte("\r\n")), "Content-Length", strconv.FormatInt(b.Length, 10))
		return append(head, "\r\n"...)
	})
	if err == nil { // After an error the head is unchanged, so the body stays chunked.
		b.Decoding, b.framing, c.trailers = true, c.trailers.body, nil
	}
}

// drainBuffer sends the buffered request body until the backend's send queue is full. Drained calls it again.
func (c *connection) drainBuffer() {
	b := c.buffer
	for len(b.pieces) > 1 && !c.t.Congested() {
		piece := b.pop()
		c.sendBody(piece.B, false)
		buffers.Put(piece)
	}
	if c.armTimeout(); c.t.Congested() {
		return
	}
	last := b.pop()
	defer buffers.Put(last)
	c.buffer = nil
	c.rc.Resume()
	c.send(last.B, b.Complete) // After this call, c may already carry another request.
}

// dropBuffer frees a buffered request body that will not be sent.
func (c *connection) dropBuffer() {
	if c.buffer != nil {
		c.buffer.free()
		c.buffer = nil
	}
}
