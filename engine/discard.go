//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

// A closing conn reads and discards its peer's input, because many clients read their response only once they have sent the
// whole request, and unread input would turn our FIN into a reset. Discarding is paced, so that a peer which never stops
// costs little: a conn that has used its quota is paused until the next tick.
const (
	// connDiscardQuota, in bytes per tick, is 10 MiB/s. It lets an upload of 300 MiB finish within the default LingerTime.
	connDiscardQuota = 1 << 20
	// loopDiscardQuota is for all conns of a loop together. Beyond it, each gets one read per tick.
	loopDiscardQuota = 4 << 20
	// minDiscardCharge is what a read counts as at least, since the system call costs more than a few bytes do.
	minDiscardCharge = 4 << 10
)

// A discardPacer counts what the closing conns of a loop have discarded in the current tick.
type discardPacer struct {
	byConn map[*Conn]int // nil unless the end of the tick is awaited
	total  int
}

// A Discarder is a [Handler] whose peer has no reason to send much to a closing conn.
type Discarder interface {
	// Discarded is told of n bytes that were discarded. If it reports false, the conn is reset.
	Discarded(n int) (goOn bool)
}

// discarded notes input that has come after Close.
func (c *Conn) discarded(n int) {
	isFarewell := c.flags&flagHeard == 0 && n < minDiscardCharge // such as a Close frame or a close_notify
	isCloseNotify := c.mayBeCloseNotify(n)
	c.flags |= flagHeard
	if isCloseNotify {
		return
	}
	if h, ok := c.topHandler().(Discarder); ok && !h.Discarded(n) {
		c.fail(nil)
		return
	}
	c.refuseInput(c.Loop())
	if !isFarewell {
		c.Loop().paceDiscarding(c, max(n, minDiscardCharge))
	}
}

// topHandler returns the handler of c, or that of the TLS over it.
func (c *Conn) topHandler() Handler {
	if t, ok := c.handler.(*TLS); ok {
		return t.up
	}
	return c.handler
}

// paceDiscarding charges c with n bytes, and pauses it if a quota is used up.
func (l *Loop) paceDiscarding(c *Conn, n int) {
	p := &l.discards
	if p.byConn == nil {
		p.byConn = make(map[*Conn]int)
		l.afterTicks(1, l.resumeDiscarding)
	}
	p.byConn[c] += n
	p.total += n
	if p.byConn[c] >= connDiscardQuota || p.total >= loopDiscardQuota {
		c.flags |= flagPaused
		c.touch()
	}
}

func (l *Loop) resumeDiscarding() {
	for c := range l.discards.byConn {
		if c.flags&flagDead == 0 {
			c.Resume()
		}
	}
	l.discards = discardPacer{}
}
