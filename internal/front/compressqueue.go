package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// All responses on an event loop share one encoder and take turns at it, so that compression cannot starve the other
// connections. Backpressure alone would not prevent that, because a body that compresses well never fills the client's
// socket.

const (
	// compressionBudget is how many bytes an event loop compresses before it polls for I/O again, about 1 ms of CPU
	// time. It covers two responses, because polling after each one costs 10% more CPU.
	compressionBudget = 2 * compression.PieceBytes
	// cheapWrite is the largest write, in bytes, that is compressed even when the budget is spent. It costs no more
	// than the rest of a request.
	cheapWrite = 2 << 10
)

// A compressor is a worker's encoder, with its scratch memory and the responses that wait for it.
type compressor struct {
	compression.Encoder
	input, out []byte
	fields     []http1.Field
	head       http1.Response

	spent     int // spent counts the bytes compressed since the queue was last processed.
	queue     []queuedResponse
	scheduled bool // A call of compressQueued has been posted to the loop.
}

// A queuedResponse is a response that waits to be compressed. Request objects are pooled, so the entry is stale if the
// request's encoding field no longer equals owner.
type queuedResponse struct {
	*requestContext
	owner *encoding
}

func (c *compressor) isBusy() bool { return c.spent >= compressionBudget }

// chargeCompression counts n input bytes against the compression budget of this event loop iteration. Once the budget
// is spent, it schedules the queued responses for the next iteration.
func (w *Worker) chargeCompression(n int) {
	w.compressor.spent += n
	if w.compressor.isBusy() {
		w.scheduleCompression()
	}
}

func (w *Worker) scheduleCompression() {
	if c := &w.compressor; !c.scheduled {
		c.scheduled = true
		w.Loop.Post(w.compressQueued)
	}
}

// compressQueued resets the event loop's compression budget, and compresses queued responses until the budget is spent.
func (w *Worker) compressQueued() {
	c := &w.compressor
	c.spent, c.scheduled = 0, false
	if len(c.queue) > 1 { // Schedule first, so that a panic in one response does not strand the others.
		w.scheduleCompression()
	}
	for len(c.queue) > 0 && !c.isBusy() {
		next := c.queue[0]
		c.queue[0], c.queue = queuedResponse{}, c.queue[1:]
		if next.encoding == next.owner {
			next.takeTurn()
		}
	}
}

// yieldIfBusy queues the response for a later iteration of the event loop if this one has used up its compression
// budget. The handler sees backpressure until then.
func (rc *requestContext) yieldIfBusy() {
	if rc.encoding != nil && rc.w.compressor.isBusy() {
		rc.yield()
	}
}

func (rc *requestContext) yield() {
	if e, c := rc.encoding, &rc.w.compressor; !e.yielding {
		e.yielding, c.queue = true, append(c.queue, queuedResponse{rc, e})
		rc.w.scheduleCompression()
	}
}

func (rc *requestContext) takeTurn() {
	e := rc.encoding
	e.yielding = false
	rc.compressBacklog()
	switch {
	case e.backlog != nil:
		rc.yield()
	case e.ended:
		rc.End()
	case !rc.Congested():
		rc.drained()
	}
}

// postponeWrite buffers the body bytes p until the event loop's shared compressor is free. It reports false if p should
// be compressed now. Buffering does not start during a binary upgrade, because a snapshot cannot hold the buffer.
func (rc *requestContext) postponeWrite(p []byte) bool {
	switch e := rc.encoding; {
	case e.backlog != nil:
		e.backlog = buffers.Append(e.backlog, p)
	case rc.w.holding.Load():
		return false
	case len(p) > compression.PieceBytes, len(p) > cheapWrite && rc.w.compressor.isBusy():
		e.backlog = buffers.Clone(p)
		rc.yield()
	default:
		return false
	}
	return true
}

// postponeEnd reports whether buffered writes still have to be compressed before the response can end. If so, it defers
// the end, and the handler gets no further events.
func (rc *requestContext) postponeEnd() bool {
	if rc.encoding == nil || rc.encoding.backlog == nil {
		return false
	}
	rc.encoding.ended, rc.handler = true, loophttp.NopRequestHandler{}
	return true
}

// compressBacklog compresses and sends the next piece of the response's buffered writes, if there are any.
func (rc *requestContext) compressBacklog() {
	e := rc.encoding
	if e.backlog == nil {
		return
	}
	rest := e.backlog.B[e.taken:]
	n := min(len(rest), compression.PieceBytes)
	e.taken += n
	rc.compress(rest[:n])
	if rc.encoding == nil {
		rc.Write(rest[n:]) // The body has ended, so the remaining bytes are trailers.
	} else if n < len(rest) {
		return
	}
	buffers.Put(e.backlog)
	e.backlog, e.taken = nil, 0
}

func (rc *requestContext) flushBacklog() {
	for rc.encoding != nil && rc.encoding.backlog != nil {
		rc.compressBacklog()
	}
}

// mustStream reports whether the handler should stream a long body because the encoder is busy. A body that is passed
// in one piece would be compressed at once, and block the event loop.
func (rc *requestContext) mustStream() bool {
	return rc.status == 0 && rc.offer.Coding != compression.Identity && rc.w.compressor.isBusy()
}

// IsWaitingForCompressor reports whether writing is blocked only because the response waits for the event loop's shared
// compressor, and not because of a slow client or a rate limit.
func (rc *requestContext) IsWaitingForCompressor() bool {
	if rc.encoding == nil || !rc.encoding.yielding || rc.x.t.Congested() {
		return false
	}
	return rc.pacer == nil || rc.pacer.tokens > 0
}
