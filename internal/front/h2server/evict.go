package h2server

import (
	"errors"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

var errReload = errors.New("the gateway reloads")

// Evict closes all connections, because HTTP/2 connections cannot survive a binary upgrade. Unfinished streams get
// RST_STREAM. Data already written for finished streams is still delivered.
func (w *Worker) Evict() {
	for c := range w.activeConns {
		c.evict()
	}
	for c := range w.drainingConns {
		c.evict()
	}
}

func (c *Conn) evict() {
	c.w.currentConn = c
	defer c.settle()
	for _, s := range c.streams {
		if s.isDeferred() {
			s.reset(http2.RefusedStream) // REFUSED_STREAM tells the client that it may retry
		}
		s.Abort()
	}
	c.resetLingering(c.after(lingerTime))
	c.goAway(c.last, http2.NoError)
	c.end(errReload)
}
