package streaming

import (
	"container/list"
	"math"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// An output is the sending side of a session that outlives its HTTP responses. It writes to the body of the current
// response, or to a queue until the next response.
type output struct {
	w         *Table
	t         session.Transport    // the transport of the streaming response; nil while there is none
	previous  [2]session.Transport // the last ended responses, which the client may still be reading
	queue     *buffers.Buffer      // data that is waiting for the client's next downstream request
	sent      int64                // bytes sent in the current response's body
	limit     int32                // the body size at which the response ends (parameter .kb); 0 for no limit
	bound     int32                // the maximum size of the queue, in bytes
	high      int32                // the high-water mark in bytes; 0 means queueHigh
	lastWrite uint32               // the tick of the last write
	due       uint32               // the tick at which the timer fires
	receiving uint32               // until this tick, a response from before an upgrade may be in transit; or 0
	held      bool                 // the response's first data is being delayed, as the parameter .kf requests
	expected  bool                 // the client was told to reconnect
	lagged    bool                 // the client had not received everything at the last timeout
	wasOver   bool                 // the service saw Congested, and no transport will call Drained for it
	reading   session.ReadProgress // detects a slow client's progress; only for an emulated WebSocket
	listed    *list.Element        // the entry in Table.waiting, while there is no response
	stop      func()               // stops the timer that runs while there is no response
	counters  *session.Tally       // the counters in which queued bytes are accounted

	clock *session.CloseClock // nil unless an emulated WebSocket is waiting for the response to its CLOSE
}

const (
	queueHigh  = 64 << 10
	queueBound = 1 << 20  // the maximum size of one server-sent event, in bytes
	maxQueued  = 64 << 20 // the maximum bytes queued by all sessions of a loop
)

// encodingBuffer returns a pooled buffer for framing and escaping payload, which rarely more than doubles its size. The
// worker's scratch buffer is not used, because it would stay as large as the largest message.
func encodingBuffer(payload []byte) *buffers.Buffer { return buffers.Get(2*len(payload) + 32) }

// put writes p to the response body, or queues a copy of it. It returns false if the queue would exceed its limit.
func (o *output) put(p []byte) bool {
	if o.t != nil && !o.held {
		o.t.Write(p)
		o.wrote(len(p))
		return true
	}
	return o.enqueue(p)
}

// share is like put, but can send p without a copy. p must be an encoding of the broadcast messages m.
func (o *output) share(m *session.Shared, p []byte) bool {
	if o.t != nil && !o.held {
		m.Send(o.t, p)
		o.wrote(len(p))
		return true
	}
	return o.enqueue(p)
}

func (o *output) wrote(n int) {
	o.sent += int64(n)
	o.lastWrite = o.w.Ticks()
}

func (o *output) since(ticks uint32) time.Duration { return session.DurationOf(o.w.Ticks() - ticks) }

// writeHeld ends the delay of a response's first data, and writes the queue.
func (o *output) writeHeld() {
	o.held = false
	o.put(o.queued())
}

func (o *output) enqueue(p []byte) bool {
	if len(o.queued())+len(p) > int(o.bound) || o.w.queued+len(p) > maxQueued {
		return false
	}
	o.w.queued += len(p)
	o.counters.Buffered += int64(len(p))
	o.queue = buffers.Append(o.queue, p)
	o.wasOver = o.wasOver || len(o.queue.B) > o.highWater()
	return true
}

func (o *output) highWater() int {
	if o.high > 0 {
		return int(o.high)
	}
	return queueHigh
}

// queued returns the bytes that are waiting for the next response. They are valid until emptied is called.
func (o *output) queued() []byte {
	if o.queue == nil {
		return nil
	}
	return o.queue.B
}

// emptied frees the queue. It reports whether the caller must call Drained, because the service saw Congested and may
// now write again.
func (o *output) emptied() (drained bool) {
	if o.queue != nil {
		o.w.queued -= len(o.queue.B)
		o.counters.Buffered -= int64(len(o.queue.B))
		if len(o.queue.B) > maxScratch {
			o.w.Loop.Post(o.w.dropScratch)
		}
		buffers.Put(o.queue)
		o.queue = nil
	}
	drained, o.wasOver = o.wasOver, false
	return drained && (o.t == nil || !o.t.Congested())
}

// maxScratch limits the memory that stays in scratch buffers. After a larger queue has been copied into them, they are
// freed.
const maxScratch = 256 << 10

// dropScratch frees the scratch buffers. It must be posted, so that it runs when nothing uses them.
func (w *Table) dropScratch() { w.Out, w.text = nil, nil }

// attach makes t the transport of the current response. The header block has already been written, and sent is the
// number of body bytes written. The response ends when its body reaches limit bytes, unless limit is 0.
func (o *output) attach(t session.Transport, sent int, limit int64) {
	o.t, o.sent, o.limit, o.lastWrite = t, int64(sent), bodyLimit(limit), o.w.Ticks()
	o.previous = [2]session.Transport{o.unreceived()}
	t.SetHighWater(int(o.high))
}

// detach ends the current response gracefully. The session gets no more events from its transport.
func (o *output) detach() {
	t := o.t
	o.lose()
	t.SetHandler(session.Ignore{})
	t.Close()
	o.previous[1] = t
}

// unreceived returns the transport of an ended response that the client has not fully received, or nil.
func (o *output) unreceived() session.Transport {
	for _, t := range o.previous {
		if t != nil && t.Sending() {
			return t
		}
	}
	return nil
}

// isReceiving reports whether the client is still receiving an ended response, or may be receiving one from before a
// binary upgrade.
func (o *output) isReceiving() bool {
	return o.unreceived() != nil || o.receiving != 0 && int32(o.receiving-o.w.Ticks()) > 0
}

// lose forgets the current response. If its transport was above the high-water mark, the producer is notified the next
// time the queue is emptied.
func (o *output) lose() {
	o.wasOver = o.wasOver || o.t.Congested()
	o.t, o.held = nil, false
}

// await adds ch, the session that owns o, to the list l until its client requests the next response. It calls
// ch.Timeout if the client makes no request for d after it has received the previous response, or simply after d if the
// session is waiting for a CLOSE.
func (o *output) await(l *list.List, ch awaiting, d time.Duration) {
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

// disarm stops the timer of await, and removes the session from the waiting list.
func (o *output) disarm() {
	o.w.waiting.remove(o.listed)
	o.listed = nil
	if o.stop != nil {
		o.stop()
		o.stop = nil
	}
}

// full reports whether the response body has reached its size limit.
func (o *output) full() bool { return o.t != nil && o.limit > 0 && o.sent >= int64(o.limit) }

// bodyLimit caps the response size limit n at 2 GiB. That is safe, because a response may always end sooner than the
// client has requested.
func bodyLimit(n int64) int32 { return int32(min(n, math.MaxInt32)) }

// Congested implements [session.Channel].
func (o *output) Congested() bool {
	return len(o.queued()) > o.highWater() || o.t != nil && o.t.Congested()
}

// SetHighWater implements [session.Channel].
func (o *output) SetHighWater(n int) {
	o.high = int32(min(n, 1<<30))
	if o.t != nil {
		o.t.SetHighWater(n)
	}
}

// reassign moves the queued bytes to the counters of e's new route, and applies that route's socket options.
func (o *output) reassign(e *session.Entry) {
	queued := int64(len(o.queued()))
	o.counters.Buffered -= queued
	o.counters = e.Tally
	o.counters.Buffered += queued
	if o.t != nil {
		e.Route().Tune(o.t)
	}
}
