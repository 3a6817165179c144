package h2client

import (
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
)

// gRPC servers answer each DATA frame with a PING, to estimate the bandwidth. Acknowledging each at once would add 50%
// more system calls. So during a call, the acknowledgment is sent with our next frames, or at the next tick of the
// event loop.

// A pingAck is the acknowledgment of a server's PING that has yet to be sent.
type pingAck struct {
	payload  [8]byte
	isDue    bool
	hasTimer bool
}

func (a *pingAck) appendTo(out []byte) []byte {
	if !a.isDue {
		return out
	}
	a.isDue = false
	return append(http2.Header{Length: len(a.payload), Type: http2.Ping, Flags: http2.Ack}.Append(out), a.payload[:]...)
}

func (c *Conn) onPing(h http2.Header, p []byte) error {
	if len(p) != len(c.ack.payload) {
		return errFrameSize
	}
	if h.Has(http2.Ack) {
		return nil
	}
	c.sendAck()
	c.ack.payload, c.ack.isDue = [8]byte(p), true
	switch {
	case c.call.id == 0, c.isDraining: // acknowledge at once, since a server that is shutting down waits for it
		c.sendAck()
	case !c.ack.hasTimer:
		c.ack.hasTimer = true
		c.o.Loop.After(session.Tick, c.onAckTimer)
	}
	return nil
}

func (c *Conn) sendAck() { c.send(c.frames()) }

func (c *Conn) onAckTimer() {
	c.ack.hasTimer = false
	c.sendAck()
}
