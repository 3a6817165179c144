package h2server

import (
	"errors"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

var errReload = errors.New("the gateway reloads")

// Evict ends all connections, none of which a reload can carry over. Unfinished streams get RST_STREAM, and what has been
// written of the others is delivered.
func (w *Worker) Evict() {
	for c := range w.staying {
		c.evict()
	}
	for c := range w.leaving {
		c.evict()
	}
}

func (c *Conn) evict() {
	c.w.busy = c
	defer c.settle()
	for _, s := range c.streams {
		if s.isDeferred() {
			s.reset(http2.RefusedStream) // which tells the client that it can repeat the request
		}
		s.Abort()
	}
	c.resetLingering(c.after(lingerTime))
	c.goAway(c.last, http2.NoError)
	c.end(errReload)
}
