package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// All responses on an event loop share one encoder and take turns at it, so that compression cannot starve the other
// connections. Backpressure alone would not prevent that, because a body that compresses well never fills the client's
// socket.

const (
	// compressionBudget is how many bytes an event loop compresses before it polls for I/O again, about 1 ms of CPU time.
	// It covers two responses, because polling after each one costs 10% more CPU.
	compressionBudget = 2 * compression.PieceBytes
	// cheapWrite is the largest write, in bytes, that is compressed even when the budget is spent. It costs no more than
	// the rest of a request.
	cheapWrite = 2 << 10
)

// A compressor is a worker's encoder, with its scratch memory and the responses that wait for it.
type compressor struct {
	compression.Encoder
	content, out []byte
	fields       []http1.Field
	head         http1.Response

	spent     int // spent counts the bytes compressed since the queue was last processed.
	queue     []queuedVisit
	scheduled bool // A call of compressQueued has been posted to the loop.
}

// A queuedVisit is a response that waits to be compressed. Request objects are pooled, so the entry is stale if the
// request's encoding field no longer equals owner.
type queuedVisit struct {
	*visit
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
		c.queue[0], c.queue = queuedVisit{}, c.queue[1:]
		if next.encoding == next.owner {
			next.takeTurn()
		}
	}
}

// yieldIfBusy queues the response for a later iteration of the event loop if this one has used up its compression
// budget. The handler sees backpressure until then.
func (v *visit) yieldIfBusy() {
	if v.encoding != nil && v.w.compressor.isBusy() {
		v.yield()
	}
}

func (v *visit) yield() {
	if e, c := v.encoding, &v.w.compressor; !e.yielding {
		e.yielding, c.queue = true, append(c.queue, queuedVisit{v, e})
		v.w.scheduleCompression()
	}
}

func (v *visit) takeTurn() {
	e := v.encoding
	e.yielding = false
	v.compressBacklog()
	switch {
	case e.backlog != nil:
		v.yield()
	case e.ended:
		v.End()
	case !v.Over():
		v.drained()
	}
}

// postponeWrite buffers the body bytes p until the event loop's shared compressor is free. It reports false if p should
// be compressed now. Buffering does not start during a binary upgrade, because a snapshot cannot hold the buffer.
func (v *visit) postponeWrite(p []byte) bool {
	switch e := v.encoding; {
	case e.backlog != nil:
		e.backlog = buffers.Append(e.backlog, p)
	case v.w.holding.Load():
		return false
	case len(p) > compression.PieceBytes, len(p) > cheapWrite && v.w.compressor.isBusy():
		e.backlog = buffers.Clone(p)
		v.yield()
	default:
		return false
	}
	return true
}

// postponeEnd reports whether buffered writes still have to be compressed before the response can end. If so, it defers
// the end, and the handler gets no further events.
func (v *visit) postponeEnd() bool {
	if v.encoding == nil || v.encoding.backlog == nil {
		return false
	}
	v.encoding.ended, v.visitor = true, httpsite.NoVisitor{}
	return true
}

// compressBacklog compresses and sends the next piece of the response's buffered writes, if there are any.
func (v *visit) compressBacklog() {
	e := v.encoding
	if e.backlog == nil {
		return
	}
	rest := e.backlog.B[e.taken:]
	n := min(len(rest), compression.PieceBytes)
	e.taken += n
	v.compress(rest[:n])
	if v.encoding == nil {
		v.Write(rest[n:]) // The body has ended, so the remaining bytes are trailers.
	} else if n < len(rest) {
		return
	}
	buffers.Put(e.backlog)
	e.backlog, e.taken = nil, 0
}

func (v *visit) flushBacklog() {
	for v.encoding != nil && v.encoding.backlog != nil {
		v.compressBacklog()
	}
}

// mustStream reports whether the handler should stream a long body because the encoder is busy. A body that is passed
// in one piece would be compressed at once, and block the event loop.
func (v *visit) mustStream() bool {
	return v.status == 0 && v.offer.Coding != compression.Identity && v.w.compressor.isBusy()
}

// IsWaitingForCompressor reports whether writing is blocked only because the response waits for the event loop's shared compressor,
// and not because of a slow client or a rate limit.
func (v *visit) IsWaitingForCompressor() bool {
	if v.encoding == nil || !v.encoding.yielding || v.x.t.Over() {
		return false
	}
	return v.pacer == nil || v.pacer.tokens > 0
}
