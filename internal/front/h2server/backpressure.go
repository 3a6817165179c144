package h2server

import (
	"cmp"
	"fmt"
	"math"
)

// A page load can have hundreds of large responses in flight. Once they have queued queueBudget bytes in total, each
// may queue only about one frame, so that further requests can still be served.
const (
	// queueBudget is the number of bytes that all streams of a connection queue before it is congested.
	queueBudget = 2 << 20
	// maxQueued is the number of queued bytes above which new streams are refused. Handlers that stop writing when
	// [Stream.Congested] reports true stay below it, unless they set their own high-water mark.
	maxQueued = 24 << 20
)

var errQueueFull = fmt.Errorf("the HTTP/2 connection has more than %d MiB of unread responses", maxQueued>>20)

func (c *Conn) isCongested() bool { return c.queued > queueBudget }

// highWaterMark returns the queue length above which the stream is congested. A mark set by the handler always applies,
// since the handler may drop messages at that length.
func (s *Stream) highWaterMark() int {
	if s.c.isCongested() {
		return cmp.Or(s.highWater, maxDataPayload/2)
	}
	return cmp.Or(s.highWater, defaultHighWater)
}

// WriteSize implements [session.Transport].
func (s *Stream) WriteSize() int {
	if s.c.isCongested() {
		return maxDataPayload
	}
	return math.MaxInt
}
