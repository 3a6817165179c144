package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// The responses of a loop take turns at its encoder, and the loop serves its other connections in between. Backpressure would
// not see to that: the client of a body that compresses well is never slow.

const (
	// compressionBudget is the number of bytes after which a loop compresses no more in this turn: about 1 ms. With a
	// single response in each turn, the extra polls and unbatched sends add a tenth to the CPU time.
	compressionBudget = 2 * compression.PieceBytes
	// cheapWrite is the size in bytes of the longest write that never waits. It costs no more than the rest of a request.
	cheapWrite = 2 << 10
)

// A compressor is a worker's encoder, with its scratch memory and the responses that wait for it.
type compressor struct {
	compression.Encoder
	content, out []byte
	fields       []http1.Field
	head         http1.Response

	spent     int // bytes that were compressed since the last turn of the queue
	queue     []queuedVisit
	scheduled bool // the next turn is posted
}

// A queuedVisit is obsolete once the visit has another encoding.
type queuedVisit struct {
	*visit
	owner *encoding
}

func (c *compressor) isBusy() bool { return c.spent >= compressionBudget }

// chargeCompression accounts for n compressed bytes.
func (w *Worker) chargeCompression(n int) {
	if w.compressor.spent += n; w.compressor.isBusy() {
		w.scheduleCompression()
	}
}

func (w *Worker) scheduleCompression() {
	if c := &w.compressor; !c.scheduled {
		c.scheduled = true
		w.Loop.Post(w.compressQueued)
	}
}

// compressQueued is one turn of the queue.
func (w *Worker) compressQueued() {
	c := &w.compressor
	c.spent, c.scheduled = 0, false
	if len(c.queue) > 1 { // now, so that a panic in one response does not strand the others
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

// yieldIfBusy makes v Over until its turn, if the loop has spent its budget.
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

// postponeWrite keeps p for the turn of v, and reports false if p is to be compressed now. A snapshot has no backlog, so
// none begins during an upgrade.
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

// postponeEnd reports whether End has to wait for the backlog. The site is done with the visit either way.
func (v *visit) postponeEnd() bool {
	if v.encoding == nil || v.encoding.backlog == nil {
		return false
	}
	v.encoding.ended, v.visitor = true, httpsite.NoVisitor{}
	return true
}

// compressBacklog sends the next piece of the backlog, if there is one.
func (v *visit) compressBacklog() {
	e := v.encoding
	if e.backlog == nil {
		return
	}
	rest := e.backlog.B[e.taken:]
	n := min(len(rest), compression.PieceBytes)
	e.taken += n
	if v.compress(rest[:n]); v.encoding == nil {
		v.Write(rest[n:]) // of the trailers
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

// mustStream reports whether a site should not put a long body into Reply now, where it could not wait for its turn.
func (v *visit) mustStream() bool {
	return v.status == 0 && v.offer.Coding != compression.Identity && v.w.compressor.isBusy()
}

// IsYielding implements [httpsite.Visit].
func (v *visit) IsYielding() bool {
	return v.encoding != nil && v.encoding.yielding && !v.x.t.Over() && (v.pacer == nil || v.pacer.tokens > 0)
}
