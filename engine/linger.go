//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "time"

// A Lingerer is a [Handler] that forwards a byte stream. Its peer can learn only from a reset that nobody reads its
// bytes any more, so input after Close is answered with one, behind the queued output and the FIN.
type Lingerer interface {
	// LingerTime returns how long the reset waits once the peer has received everything. This gives a peer that is
	// still writing the time to read a response. If ok is false, the conn closes like any other.
	LingerTime() (d time.Duration, ok bool)
}

func (c *Conn) lingerTime() (d time.Duration, ok bool) {
	if h, ok := c.topHandler().(Lingerer); ok {
		return h.LingerTime()
	}
	return 0, false
}

// refuseInput schedules the reset of a closing conn that has received input, if its handler is a [Lingerer].
func (c *Conn) refuseInput(l *Loop) {
	if _, ok := c.lingerTime(); !ok || l.resetting[c] {
		return
	}
	c.flags |= flagHalfClose // the FIN still comes first
	l.resetting[c] = true
	c.touch()
}

// delaysReset reports whether the linger time of c is still running. The first call starts it.
func (c *Conn) delaysReset(l *Loop) bool {
	d, _ := c.lingerTime()
	if d == 0 || c.flags&flagEOF != 0 {
		return false
	}
	now := l.engine.elapsed()
	if _, hasStarted := l.lingering[c]; !hasStarted {
		l.lingering[c] = now
	}
	return now-l.lingering[c] < d
}
