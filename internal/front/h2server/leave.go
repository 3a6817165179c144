package h2server

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// A client is asked to leave in two steps (RFC 9113 §6.8): the first has it send no more requests, and
// once it has heard of that, and nothing it has sent before can be under way, the second says so.

// A parting is how far that is.
type parting uint8

const (
	staying parting = iota
	asked
	gone
)

// farewell is in the ping whose answer shows that the client has heard.
var farewell = []byte("farewell")

// goodbyeTime is how long the answer is awaited.
const goodbyeTime = 250 * time.Millisecond

// leave asks the client to go on with a new connection.
func (c *Conn) leave() {
	if c.parting != staying || c.ended {
		return
	}
	c.parting = asked
	delete(c.w.activeConns, c)
	c.w.drainingConns[c] = struct{}{}
	out := http2.AppendGoAway(c.buffer(), http2.MaxWindow, http2.NoError)
	c.wrote(append(http2.Header{Length: len(farewell), Type: http2.Ping}.Append(out), farewell...))
	c.goodbye = c.w.loop.RunTime().Add(goodbyeTime)
	c.wake(c.goodbye)
}

// part closes the connection once all answers are out.
func (c *Conn) part() {
	c.goodbye = time.Time{}
	if c.parting == asked {
		c.parting = gone
		c.goAway(c.last, http2.NoError)
	}
}

func (c *Conn) goAway(last uint32, code http2.Code) {
	c.wrote(http2.AppendGoAway(c.buffer(), last, code))
}

// Dismiss asks the client of s to go on with a new connection.
func (s *Stream) Dismiss() { s.c.leave() }
