//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "time"

// A Lingerer is a [Handler] that forwards a byte stream. Its peer can learn only from a reset that nobody reads its
// bytes any more, so input after Close is answered with one, behind the queued output and the FIN.
type Lingerer interface {
	// LingerTime returns how long the reset waits once the peer has received everything. This gives a peer that is
	// still writing the time to read a response. If ok is false, the conn closes like any other.
	//
	// A time of at most 100 ms only lets the peer's connect succeed. It ends at the peer's first input, and is skipped
	// if many resets are waiting.
	LingerTime() (d time.Duration, ok bool)
}

// maxBriefLingering is the number of waiting resets at which a loop skips the waits of at most a tick.
const maxBriefLingering = 128

func (c *Conn) lingerTime() (d time.Duration, ok bool) {
	if h, ok := c.topHandler().(Lingerer); ok {
		return h.LingerTime()
	}
	return 0, false
}

// refuseInput schedules the reset of a closing conn that has received input, if its handler is a [Lingerer].
func (c *Conn) refuseInput(l *Loop) {
	d, ok := c.lingerTime()
	if _, isWaiting := l.lingering[c]; isWaiting && d <= tick {
		c.touch()
	}
	if !ok || l.resetting[c] {
		return
	}
	c.flags |= flagHalfClose // the FIN still comes first
	l.resetting[c] = true
	c.touch()
}

// delaysReset reports whether the linger time of c is still running. The first call starts it.
func (c *Conn) delaysReset(l *Loop) bool {
	d, _ := c.lingerTime()
	isBrief := d <= tick
	if d == 0 || c.flags&flagEOF != 0 || isBrief && c.flags&flagHeard != 0 {
		return false
	}
	now := l.engine.elapsed()
	if _, hasStarted := l.lingering[c]; !hasStarted {
		if isBrief && len(l.lingering) >= maxBriefLingering {
			return false
		}
		l.lingering[c] = now
	}
	return now-l.lingering[c] < d
}
