package websocket

import (
	"errors"
	"iter"
	"slices"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// maxInflatedPerRead limits the decompressed bytes per read. Beyond it, the rest of the read is postponed to the loop's
// next turn, because 64 KiB of input can expand to 64 MiB.
const maxInflatedPerRead = 1 << 20

// An inflation is the job of decompressing one long message. It decodes [wsproto.PaceBytes] in each turn of the loop,
// so that other sessions are not stalled. Meanwhile the client's throttle holds further input. A WebSocket reuses its
// inflation.
type inflation struct {
	ws      *Conn
	op      wsproto.Opcode
	message *buffers.Buffer // message is the compressed input. It is nil between messages.

	// content and err are the results of [compression.decode].
	content *buffers.Buffer
	err     error
}

// An inflationQueue holds the long messages that await decompression on one event loop. They are processed one at a
// time, to bound memory. Package flate cannot return in the middle of its input, so it runs in a coroutine, which ends
// when the WebSockets that used it have closed.
type inflationQueue struct {
	waiting  []*inflation
	turn     func() // turn caches the method value loopState.continueInflation, to save allocations.
	isPosted bool

	next func() (isPaused, isAlive bool) // next resumes the coroutine. It is nil if there is none.
	stop func()
}

var errNotInflated = errors.New("the message was not inflated to its end")

// inflateLater queues a complete compressed message for decompression in steps, and takes ownership of its buffer.
func (s *Conn) inflateLater(op wsproto.Opcode, message *buffers.Buffer) {
	l, c := s.loop(), s.extra.deflate
	if c.job == nil {
		c.job = new(inflation)
	}
	*c.job = inflation{ws: s, op: op, message: message, err: errNotInflated}
	l.reply.inflated = maxInflatedPerRead
	l.inflations.waiting = append(l.inflations.waiting, c.job)
	l.scheduleInflation()
}

// pendingInflation returns the queued or running decompression job of s, or nil.
func (s *Conn) pendingInflation() *inflation {
	if x := s.extra; x != nil && x.deflate != nil && x.deflate.job != nil && x.deflate.job.message != nil {
		return x.deflate.job
	}
	return nil
}

func (l *loopState) scheduleInflation() {
	q := &l.inflations
	if q.turn == nil {
		q.turn = l.continueInflation
	}
	if !q.isPosted && len(q.waiting) > 0 {
		q.isPosted = true
		l.worker.Loop.Post(q.turn)
	}
}

// continueInflation decompresses the next part of the first queued message, and delivers the message once it is
// complete.
func (l *loopState) continueInflation() {
	q := &l.inflations
	q.isPosted = false
	if len(q.waiting) == 0 {
		return
	}
	defer l.scheduleInflation()
	job := q.waiting[0]
	s := job.ws
	switch {
	case s.Discards():
		q.cancel(job)
	case q.step():
		return
	default:
		done := q.remove(job)
		s.extra.deflate.deliver(s, &l.worker.Frame, done.op, done.message.B, done.content, done.err)
		done.release()
	}
	if t, ok := s.t.(*session.Throttle); ok {
		t.Wake()
	}
}

// step decodes the next part of the first message, and reports whether there is more.
func (q *inflationQueue) step() bool {
	if q.next == nil {
		q.next, q.stop = iter.Pull(q.decodeAll)
	}
	isPaused, isAlive := q.next()
	if !isAlive { // The coroutine has panicked in the previous turn.
		q.halt()
	}
	return isPaused
}

// decodeAll is the coroutine that decompresses the queued messages. It yields true in the middle of a message, and
// false at the end of each.
func (q *inflationQueue) decodeAll(yield func(isPaused bool) bool) {
	pause := func() bool { return yield(true) }
	for ok := true; ok; ok = yield(false) {
		j := q.waiting[0]
		j.content, j.err = j.ws.extra.deflate.decode(j.ws, j.op, j.message.B, pause)
	}
}

func (q *inflationQueue) halt() {
	if q.next != nil {
		q.stop()
		q.next, q.stop = nil, nil
	}
}

// cancel abandons a decompression job and frees its buffers. It also stops the decompressing coroutine, unless a
// different job is first in the queue.
func (q *inflationQueue) cancel(job *inflation) {
	if len(q.waiting) == 0 || q.waiting[0] == job {
		q.halt()
	}
	q.remove(job).release()
}

// remove takes job off the queue and zeroes it for reuse. It returns a copy of the old value, whose buffers the caller
// must release.
func (q *inflationQueue) remove(job *inflation) (was inflation) {
	q.waiting = slices.DeleteFunc(q.waiting, func(other *inflation) bool { return other == job })
	was, *job = *job, inflation{}
	return was
}

func (j inflation) release() {
	buffers.Put(j.message)
	buffers.Put(j.content)
}

// frame encodes the compressed message as a masked frame. A binary upgrade puts it before the unread input, so that the
// new process decompresses it from the start.
func (j inflation) frame() []byte {
	return append(wsproto.AppendMaskedHeader(nil, j.op, true, true, int64(len(j.message.B)), [4]byte{}), j.message.B...)
}

// postpone leaves rest, the end of the current read, to a later turn of the loop. A client without a throttle gets one
// that has no limits.
func (s *Conn) postpone(rest []byte) {
	nothingWaits := len(rest) == 0 && s.pendingInflation() == nil
	if s.State == session.StateEnded || nothingWaits {
		return
	}
	s.t = s.Postpone(s.t, s, rest)
}

// IsInflating reports whether a received message is being decompressed, or is queued for decompression.
func (s *Conn) IsInflating() bool { return s.pendingInflation() != nil }

// Cursor returns the decoder's position in the incoming frames, from which a rate limiter finds message boundaries.
func (s *Conn) Cursor() wsproto.Cursor { return s.decoder().Cursor() }

// NoteHeard restarts the peer's inactivity timeout.
func (s *Conn) NoteHeard() { s.silence.heard(s.Worker()) }
