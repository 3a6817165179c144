package datagrams

import "github.com/kzfast/kzfast/internal/session"

// These limits bound the bytes of datagrams that wait for a busy loop or a paused service.
const (
	maxClientQueue = 4 << 20
	maxSocketQueue = 32 << 20
	// minClientQueue is the queue size that a client gets even if others have filled the socket's queue. It is also the
	// maximum for a client that exceeds its rate limit.
	minClientQueue = 64 << 10
	// datagramOverhead is added to the payload size in the cost of a datagram.
	datagramOverhead = 128
)

func costOf(data []byte) int64 { return int64(len(data) + datagramOverhead) }

// hasRoom reports whether data may be queued. Like charge, it is safe for any goroutine.
func (c *Client) hasRoom(data []byte) bool {
	queued, cost := c.queued.Load(), costOf(data)
	return queued < minClientQueue || queued+cost <= maxClientQueue && c.d.queued.Load()+cost <= maxSocketQueue
}

func (c *Client) charge(cost int64) {
	c.queued.Add(cost)
	c.d.queued.Add(cost)
}

// exceedsRate reports whether data would wait too long for the client's rate limit.
func (c *Client) exceedsRate(data []byte) bool {
	return c.size+len(data) > minClientQueue && session.IsThrottling(c.handler)
}

func (c *Client) hold(data []byte) {
	c.held = append(c.held, data)
	c.size += len(data)
	c.charge(costOf(data))
}

func (c *Client) takeHeld() []byte {
	data := c.held[0]
	c.held[0], c.held = nil, c.held[1:]
	c.size -= len(data)
	c.charge(-costOf(data))
	return data
}

// overflowed counts a datagram for which c had no room. Only the reading loop calls it.
func (d *Socket) overflowed(c *Client) {
	d.Counts.dropped.Add(1)
	if d.reader.mayWarn() {
		d.Log.Warn("datagrams dropped: they arrive faster than the service takes them", "addr", d.Accept.String(),
			"client", c.RemoteAddr().String(), "client_limit", maxClientQueue, "socket_limit", maxSocketQueue)
	}
}
