package datagrams

import (
	"bytes"
	"sync"

	"github.com/kzfast/kzfast/engine"
)

// deliveriesPerRead is the number of queued datagrams that the reading loop forwards before it empties the kernel's
// buffer again. They take about as long as a fast sender needs to fill a third of a default buffer.
const deliveriesPerRead = 32

// An inbox holds the datagrams of one socket that wait for one loop, in the order of their arrival.
type inbox struct {
	d    *Socket
	loop *engine.Loop

	mu       sync.Mutex // a leaf of the lock order
	queue    []queuedDatagram
	isPosted bool // deliver is posted or running
}

type queuedDatagram struct {
	to   *Client
	data []byte
}

// add queues a copy of data for c. It is safe for any goroutine.
func (b *inbox) add(c *Client, data []byte) {
	c.charge(costOf(data))
	data = bytes.Clone(data)
	b.mu.Lock()
	b.queue = append(b.queue, queuedDatagram{c, data})
	wasPosted := b.isPosted
	b.isPosted = true
	b.mu.Unlock()
	if !wasPosted {
		b.loop.Post(b.deliver)
	}
}

// deliver forwards one turn's share of the datagrams, and posts itself for the rest, also after a panic.
func (b *inbox) deliver() {
	hasMore := true
	defer func() {
		if hasMore {
			b.loop.Post(b.deliver)
		}
	}()
	for i := range b.loop.Budget() {
		var next queuedDatagram
		if next, hasMore = b.take(); !hasMore {
			return
		}
		next.to.charge(-costOf(next.data))
		next.to.receive(next.data)
		if (i+1)%deliveriesPerRead == 0 && b.loop == b.d.reader.loop {
			b.d.read(0) // What it leaves has an event or a turn coming.
		}
	}
}

// take removes the oldest datagram. If there is none, the next add posts deliver again.
func (b *inbox) take() (oldest queuedDatagram, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) == 0 {
		b.queue, b.isPosted = nil, false
		return oldest, false
	}
	oldest, b.queue[0], b.queue = b.queue[0], oldest, b.queue[1:]
	return oldest, true
}
