package emulation

import (
	"container/list"
	"math"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// An outlet is where a session writes that outlives its HTTP responses: the
// body of the response that is under way, or a queue until the next one.
type outlet struct {
	w         *Table
	t         session.Transport    // of the streaming response; nil while there is none
	previous  [2]session.Transport // of the latest responses that have ended; a client reads no more than two at a time
	queue     *buffers.Buffer      // what no response has carried yet
	sent      int64                // bytes of the body under way
	limit     int32                // bytes at which the body ends (.kb); 0 is never
	bound     int32                // bytes that may be queued
	high      int32                // high-water mark in bytes; 0 is queueHigh
	lastWrite uint32               // ticks
	due       uint32               // ticks at which the timer fires
	receiving uint32               // ticks until which the client may be receiving a response of the old process; 0 for none
	held      bool                 // nothing is written yet (.kf)
	expected  bool                 // the client was told to come back
	lagged    bool                 // the client had yet to receive something at the last timeout
	wasOver   bool                 // Over was true without a transport that will tell its end
	reading   session.ReadProgress // of an emulated WebSocket
	listed    *list.Element        // in Table.waiting, while there is no response
	stop      func()               // of the timer, while there is no response
	tally     *session.Tally       // where what is queued is counted

	clock *session.CloseClock // nil unless an emulated WebSocket waits for the answer to its CLOSE
}

const (
	queueHigh  = 64 << 10
	queueBound = 1 << 20  // of one server-sent event
	maxQueued  = 64 << 20 // by all sessions of a loop together
)

// encodingBuffer returns a buffer to frame and escape payload in, which seldom more than doubles its size. The worker's
// scratch buffer would keep the size of the largest message.
func encodingBuffer(payload []byte) *buffers.Buffer { return buffers.Get(2*len(payload) + 32) }

// put sends p as part of the body, or queues a copy of it. It reports false
// when that is more than may be queued.
func (o *outlet) put(p []byte) bool {
	if o.t != nil && !o.held {
		o.t.Write(p)
		o.wrote(len(p))
		return true
	}
	return o.enqueue(p)
}

// share is put for p, which is m in one of its framings.
func (o *outlet) share(m *session.Shared, p []byte) bool {
	if o.t != nil && !o.held {
		m.Send(o.t, p)
		o.wrote(len(p))
		return true
	}
	return o.enqueue(p)
}

func (o *outlet) wrote(n int) {
	o.sent += int64(n)
	o.lastWrite = o.w.Ticks()
}

func (o *outlet) since(ticks uint32) time.Duration { return session.DurationOf(o.w.Ticks() - ticks) }

// writeHeld ends the delay of a response's first data.
func (o *outlet) writeHeld() {
	o.held = false
	o.put(o.queued())
}

func (o *outlet) enqueue(p []byte) bool {
	if len(o.queued())+len(p) > int(o.bound) || o.w.queued+len(p) > maxQueued {
		return false
	}
	o.w.queued += len(p)
	o.tally.Buffered += int64(len(p))
	o.queue = buffers.Append(o.queue, p)
	o.wasOver = o.wasOver || len(o.queue.B) > o.highWater()
	return true
}

func (o *outlet) highWater() int {
	if o.high > 0 {
		return int(o.high)
	}
	return queueHigh
}

// queued are the bytes that wait for a response, valid until emptied.
func (o *outlet) queued() []byte {
	if o.queue == nil {
		return nil
	}
	return o.queue.B
}

// emptied drops the queue. It reports whether a producer that saw Over is to
// be told that it may go on.
func (o *outlet) emptied() (drained bool) {
	if o.queue != nil {
		o.w.queued -= len(o.queue.B)
		o.tally.Buffered -= int64(len(o.queue.B))
		if len(o.queue.B) > maxScratch {
			o.w.Loop.Post(o.w.dropScratch)
		}
		buffers.Put(o.queue)
		o.queue = nil
	}
	drained, o.wasOver = o.wasOver, false
	return drained && (o.t == nil || !o.t.Over())
}

// maxScratch is the size of a queue from which the worker does not keep the memory that it was copied to.
const maxScratch = 256 << 10

// dropScratch runs in a turn of its own, when nothing uses the scratch buffers.
func (w *Table) dropScratch() { w.Out, w.text = nil, nil }

// attach makes t, whose head has been sent, the response under way; sent bytes
// of its body are out.
func (o *outlet) attach(t session.Transport, sent int, limit int64) {
	o.t, o.sent, o.limit, o.lastWrite = t, int64(sent), bodyLimit(limit), o.w.Ticks()
	o.previous = [2]session.Transport{o.unreceived()}
	t.SetHighWater(int(o.high))
}

// detach ends the response under way in order. Its transport has no further
// meaning to the session.
func (o *outlet) detach() {
	t := o.t
	o.lose()
	t.SetHandler(session.Ignore{})
	t.Close()
	o.previous[1] = t
}

// unreceived returns the transport of a response that has ended, and that the client has yet to receive, or nil.
func (o *outlet) unreceived() session.Transport {
	for _, t := range o.previous {
		if t != nil && t.Sending() {
			return t
		}
	}
	return nil
}

// isReceiving reports whether there is such a response, or may be one whose transport an upgrade has taken away.
func (o *outlet) isReceiving() bool {
	return o.unreceived() != nil || o.receiving != 0 && int32(o.receiving-o.w.Ticks()) > 0
}

// lose forgets the response under way. A producer that saw its transport over
// the mark is told the end of it by whatever empties the queue next.
func (o *outlet) lose() {
	o.wasOver = o.wasOver || o.t.Over()
	o.t, o.held = nil, false
}

// await puts ch, which writes to o, on l until its client comes for a response.
// It is told when the client has not come for d after receiving the previous one, or simply after d if it has a clock.
func (o *outlet) await(l *list.List, ch awaiting, d time.Duration) {
	o.disarm()
	o.due, o.expected = o.w.Ticks()+session.TicksOf(d), l == &o.w.waiting.expected
	o.stop = o.w.Loop.After(d, func() {
		hasLagged := o.lagged
		o.lagged = o.isReceiving()
		if o.clock == nil && (o.lagged || hasLagged) {
			o.await(l, ch, d)
		} else {
			ch.Timeout()
		}
	})
	o.listed = o.w.waiting.add(l, ch)
}

type awaiting interface {
	session.Channel
	Timeout()
}

// disarm ends what await began.
func (o *outlet) disarm() {
	o.w.waiting.remove(o.listed)
	o.listed = nil
	if o.stop != nil {
		o.stop()
		o.stop = nil
	}
}

// full reports that the body has the size at which it ends.
func (o *outlet) full() bool { return o.t != nil && o.limit > 0 && o.sent >= int64(o.limit) }

// bodyLimit caps n at 2 GiB. A body may always end sooner than its client has asked.
func bodyLimit(n int64) int32 { return int32(min(n, math.MaxInt32)) }

// Over implements [session.Channel].
func (o *outlet) Over() bool {
	return len(o.queued()) > o.highWater() || o.t != nil && o.t.Over()
}

// SetHighWater implements [session.Channel].
func (o *outlet) SetHighWater(n int) {
	o.high = int32(min(n, 1<<30))
	if o.t != nil {
		o.t.SetHighWater(n)
	}
}

// reassign follows e to its new route.
func (o *outlet) reassign(e *session.Entry) {
	queued := int64(len(o.queued()))
	o.tally.Buffered -= queued
	o.tally = e.Tally
	o.tally.Buffered += queued
	if o.t != nil {
		e.Route().Tune(o.t)
	}
}
