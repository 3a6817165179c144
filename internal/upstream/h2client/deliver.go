package h2client

import "github.com/kzfast/kzfast/internal/util/buffers"

const (
	// maxPiece is the maximum number of bytes delivered to the handler at once, so that it can pause as it would on a
	// socket. It is large enough for one read plus the partial frame that the read completes.
	maxPiece = 84 << 10
	// maxTail is the largest remainder of a complete response that is delivered even to a paused handler, so that the
	// connection becomes free for another call.
	maxTail = 32 << 10
)

// deliver passes buffered response data to the handler until it pauses, and reopens the receive window once half of the
// window is consumed.
func (c *Conn) deliver() {
	k := &c.call
	for k.text != nil && (!k.isPaused || k.isComplete && len(k.text.B)-k.delivered <= maxTail) {
		c.deliverPiece()
	}
	if k.recv.isHalfUsed() && !k.isPaused && c.isReceiving(k.id) {
		c.reopenWindow()
	}
}

// deliverAll passes all buffered response data to the handler, even if it is paused. It runs before a call's last
// event.
func (c *Conn) deliverAll() {
	for c.call.text != nil {
		c.deliverPiece()
	}
}

func (c *Conn) deliverPiece() {
	k := &c.call
	k.closeChunk()
	id, text, start := k.id, k.text, k.delivered
	end := min(start+maxPiece, len(text.B))
	k.text, k.delivered = nil, 0 // detach the buffer, since the handler may end the call while it reads the data
	c.h.Data(text.B[start:end])
	if k.id == id && end < len(text.B) {
		k.text, k.delivered = text, end
	} else {
		buffers.Put(text)
	}
}

// Pause implements [session.Transport] for the current call.
func (c *Conn) Pause() { c.call.isPaused = c.call.id != 0 }

// Resume implements [session.Transport].
func (c *Conn) Resume() {
	k := &c.call
	if k.isPaused && (k.text != nil || k.recv.isHalfUsed()) {
		c.o.Loop.Post(c.deliver)
	}
	k.isPaused = false
}
