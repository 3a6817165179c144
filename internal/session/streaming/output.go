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
	Conn      session.Transport    // the transport of the streaming response; nil while there is none
	Previous  [2]session.Transport // the last ended responses, which the client may still be reading
	queue     *buffers.Buffer      // data that is waiting for the client's next downstream request
	sent      int64                // bytes sent in the current response's body
	limit     int32                // the body size at which the response ends (parameter .kb); 0 for no limit
	Bound     int32                // the maximum size of the queue, in bytes
	high      int32                // the high-water mark in bytes; 0 means QueueHigh
	LastWrite uint32               // the tick of the last write
	due       uint32               // the tick at which the timer fires
	receiving uint32               // until this tick, a response from before an upgrade may be in transit; or 0
	IsDelayed bool                 // the response's first data is being delayed, as the parameter .kf requests
	expected  bool                 // the client was told to reconnect
	Lagged    bool                 // the client had not received everything at the last timeout
	wasOver   bool                 // the service saw Congested, and no transport will call Drained for it
	listed    *list.Element        // the entry in Table.waiting, while there is no response
	stop      func()               // stops the timer that runs while there is no response
	counters  *session.Tally       // the counters in which queued bytes are accounted

	Clock *session.CloseClock // nil unless an emulated WebSocket is waiting for the response to its CLOSE
}

const (
	// QueueHigh is the default high-water mark of the queue, in bytes.
	QueueHigh  = 64 << 10
	queueBound = 1 << 20  // the maximum size of one server-sent event, in bytes
	maxQueued  = 64 << 20 // the maximum bytes queued by all sessions of a loop
)

// EncodingBuffer returns a pooled buffer for framing and escaping payload, which rarely more than doubles its size. The
// worker's scratch buffer is not used, because it would stay as large as the largest message.
func EncodingBuffer(payload []byte) *buffers.Buffer { return buffers.Get(2*len(payload) + 32) }

// Put writes p to the response body, or queues a copy of it. It returns false if the queue would exceed its limit.
func (o *output) Put(p []byte) bool {
	if o.Conn != nil && !o.IsDelayed {
		o.Conn.Write(p)
		o.wrote(len(p))
		return true
	}
	return o.enqueue(p)
}

// Share is like Put, but can send p without a copy. p must be an encoding of the broadcast messages m.
func (o *output) Share(m *session.Shared, p []byte) bool {
	if o.Conn != nil && !o.IsDelayed {
		m.Send(o.Conn, p)
		o.wrote(len(p))
		return true
	}
	return o.enqueue(p)
}

func (o *output) wrote(n int) {
	o.sent += int64(n)
	o.LastWrite = o.w.Ticks()
}

// Since returns the time that has passed since the given tick.
func (o *output) Since(ticks uint32) time.Duration { return session.DurationOf(o.w.Ticks() - ticks) }

// WriteDelayed ends the delay of a response's first data, and writes the queue.
func (o *output) WriteDelayed() {
	o.IsDelayed = false
	o.Put(o.Queued())
}

func (o *output) enqueue(p []byte) bool {
	if len(o.Queued())+len(p) > int(o.Bound) || o.w.queued+len(p) > maxQueued {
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
	return QueueHigh
}

// Queued returns the bytes that are waiting for the next response. They are valid until ClearQueue is called.
func (o *output) Queued() []byte {
	if o.queue == nil {
		return nil
	}
	return o.queue.B
}

// ClearQueue frees the queue. It reports whether the caller must call Drained, because the service saw Congested and may
// now write again.
func (o *output) ClearQueue() (drained bool) {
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
	return drained && (o.Conn == nil || !o.Conn.Congested())
}

// maxScratch limits the memory that stays in scratch buffers. After a larger queue has been copied into them, they are
// freed.
const maxScratch = 256 << 10

// dropScratch frees the scratch buffers. It must be posted, so that it runs when nothing uses them.
func (w *Table) dropScratch() { w.Out, w.Text = nil, nil }

// BeginResponse makes t the transport of the current response. The header block has already been written, and sent is the
// number of body bytes written. The response ends when its body reaches limit bytes, unless limit is 0.
func (o *output) BeginResponse(t session.Transport, sent int, limit int64) {
	o.Conn, o.sent, o.limit, o.LastWrite = t, int64(sent), bodyLimit(limit), o.w.Ticks()
	o.Previous = [2]session.Transport{o.Unreceived()}
	t.SetHighWater(int(o.high))
}

// EndResponse ends the current response gracefully. The session gets no more events from its transport.
func (o *output) EndResponse() {
	t := o.Conn
	o.lose()
	t.SetHandler(session.Ignore{})
	t.Close()
	o.Previous[1] = t
}

// Unreceived returns the transport of an ended response that the client has not fully received, or nil.
func (o *output) Unreceived() session.Transport {
	for _, t := range o.Previous {
		if t != nil && t.Sending() {
			return t
		}
	}
	return nil
}

// IsReceiving reports whether the client is still receiving an ended response, or may be receiving one from before a
// binary upgrade.
func (o *output) IsReceiving() bool {
	return o.Unreceived() != nil || o.receiving != 0 && int32(o.receiving-o.w.Ticks()) > 0
}

// lose forgets the current response. If its transport was above the high-water mark, the producer is notified the next
// time the queue is emptied.
func (o *output) lose() {
	o.wasOver = o.wasOver || o.Conn.Congested()
	o.Conn, o.IsDelayed = nil, false
}

// Await lists ch, the session that owns o, as waiting until its client requests the next response. isExpected says that
// the client has been told to do so. Await calls ch.Timeout if the client makes no request for d after it has received
// the previous response, or simply after d if the session is waiting for a CLOSE.
func (o *output) Await(ch Owner, isExpected bool, d time.Duration) {
	o.Disarm()
	o.due, o.expected = o.w.Ticks()+session.TicksOf(d), isExpected
	o.stop = o.w.Loop.After(d, func() {
		hasLagged := o.Lagged
		o.Lagged = o.IsReceiving()
		if o.Clock == nil && (o.Lagged || hasLagged) {
			o.Await(ch, isExpected, d)
		} else {
			ch.Timeout()
		}
	})
	o.listed = o.w.waiting.add(o.w.waiting.of(isExpected), ch)
}

// Disarm stops the timer of Await, and removes the session from the waiting list.
func (o *output) Disarm() {
	o.w.waiting.remove(o.listed)
	o.listed = nil
	if o.stop != nil {
		o.stop()
		o.stop = nil
	}
}

// IsFull reports whether the response body has reached its size limit.
func (o *output) IsFull() bool { return o.Conn != nil && o.limit > 0 && o.sent >= int64(o.limit) }

// bodyLimit caps the response size limit n at 2 GiB. That is safe, because a response may always end sooner than the
// client has requested.
func bodyLimit(n int64) int32 { return int32(min(n, math.MaxInt32)) }

// Congested implements [session.Channel].
func (o *output) Congested() bool {
	return len(o.Queued()) > o.highWater() || o.Conn != nil && o.Conn.Congested()
}

// SetHighWater implements [session.Channel].
func (o *output) SetHighWater(n int) {
	o.high = int32(min(n, 1<<30))
	if o.Conn != nil {
		o.Conn.SetHighWater(n)
	}
}

// FollowRoute moves the queued bytes to the counters of the session's new route, and applies that route's socket options.
func (s *Core) FollowRoute() {
	queued := int64(len(s.Queued()))
	s.counters.Buffered -= queued
	s.counters = s.Tally
	s.counters.Buffered += queued
	if s.Conn != nil {
		s.Route().Tune(s.Conn)
	}
}
