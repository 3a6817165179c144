//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Close sends what is queued, then our FIN, and discards input, at a limited rate, until the peer's
// FIN, so that no reset overtakes the last bytes (RFC 9112 §9.6). If the peer
// receives nothing for SendTimeout, c is reset and Closed gets [ErrSendTimeout].
// Once it has received everything, its FIN is awaited for CloseTimeout of silence
// and LingerTime in all. Closed is called at the end of this turn or later.
func (c *Conn) Close() {
	if c.flags&(flagDead|flagClosing) != 0 {
		return
	}
	c.Resume()
	c.flags |= flagClosing
	if c.flags&flagConnecting != 0 {
		c.fail(nil)
		return
	}
	c.setTimer(0)
	c.touch()
}

// CloseFast is Close without waiting for the peer's FIN: for the last answer to a
// peer that will send nothing more, such as a redirect. Bytes from the peer that we
// have not read turn our FIN into a reset, so for a peer that reads slowly it is Close.
func (c *Conn) CloseFast() {
	c.flags |= flagNoLinger
	c.Close()
	c.touch()
}

// CloseWrite sends our FIN behind what is queued; reading goes on. Later writes
// are dropped. It reports true, since every conn can half-close.
func (c *Conn) CloseWrite() bool {
	if c.flags&flagNoWrite == 0 {
		c.flags |= flagHalfClose
		c.touch()
	}
	return true
}

// Abort resets the connection at once and drops what is queued. Closed(nil)
// comes at the end of the turn.
func (c *Conn) Abort() { c.fail(nil) }

// CheckReset ends c, with what it has not read, if the peer has reset the connection, and reports whether c
// has ended. A paused conn does not notice a reset otherwise. One that answers a write behind the peer's FIN
// does not count on Linux: that peer has closed in order, and its bytes can still be read.
func (c *Conn) CheckReset() bool {
	switch {
	case c.fd < 0:
	case c.flags&flagUnheard != 0:
		if err := c.Loop().causes[c]; err != nil { // see sendFailed
			c.fail(err)
		}
	default:
		n, _ := unix.GetsockoptInt(int(c.fd), unix.SOL_SOCKET, unix.SO_ERROR)
		if errno := unix.Errno(n); errno != 0 && errno != unix.EPIPE {
			c.fail(errno)
		}
	}
	return c.flags&flagDead != 0
}

// minSegment is the size of a TCP segment that every peer accepts (RFC 9293 §3.7.1).
const minSegment = 536

// sendWithFIN sends the gathered output of a socket that is ending, so that its last bytes and the FIN share a packet.
// A close must not take the place of the shutdown: with unread input, it would drop those bytes and send a reset.
func (c *Conn) sendWithFIN(l *Loop) {
	p := c.out.head()
	leavesAtOnce := len(p) <= minSegment && c.hasSentNothing(l)
	n, errno := sysSendMore(int(c.fd), p)
	if c.sent(l, n, len(p), errno); n < len(p) {
		return
	}
	c.flags |= flagFinSent
	sysShutdown(int(c.fd))
	if leavesAtOnce && c.flags&flagClosing != 0 && !c.lingers() { // finish would ask the kernel
		c.release(nil)
	}
}

// finish is called when c has nothing left to send and was told to end.
func (c *Conn) finish(l *Loop) {
	if l.resetting[c] {
		c.resetOnceReceived(l)
		return
	}
	if c.flags&flagClosing != 0 && !c.lingers() && (c.fd < 0 || sysUnsent(int(c.fd)) == 0) {
		c.release(nil)
		return
	}
	c.sendFIN(l)
}

// sendFIN ends our direction, unless that has happened.
func (c *Conn) sendFIN(l *Loop) {
	if c.flags&flagFinSent == 0 {
		c.flags |= flagFinSent
		if c.isCarried() {
			l.carriedOf(c).by.End()
		} else {
			sysShutdown(int(c.fd))
		}
	}
}

// lingers reports whether a closing conn waits for its peer's FIN.
func (c *Conn) lingers() bool {
	return c.flags&flagEOF == 0 && (c.flags&flagNoLinger == 0 || c.flags&flagSlow != 0)
}

// expired is called when c's timer fires.
func (c *Conn) expired(l *Loop) {
	switch {
	case c.flags&flagConnecting != 0 && c.isCarried(): // its carrier bounds the wait
		c.setTimer(answerTime)
	case l.resetting[c]:
		c.touch()
	case c.flags&flagClosing == 0:
		l.current = c
		c.handler.Timeout()
		l.current = nil
	}
}

// fail resets c; Closed(err) follows at the end of the turn.
func (c *Conn) fail(err error) {
	if c.flags&flagDead != 0 {
		return
	}
	if c.flags&flagClosing != 0 && c.flags&flagFinSent != 0 && !errors.Is(err, ErrSendTimeout) {
		err = nil
	}
	if c.flags&(flagClosing|flagConnecting|flagSilent) == 0 { // the handler has had no chance to ask
		c.Loop().lostPeers[c] = c.RemoteAddr()
	}
	if c.fd >= 0 {
		c.sendHeldBack()
		_ = unix.SetsockoptLinger(int(c.fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
	} else if c.isCarried() {
		c.loop.Load().drop(c, true)
	}
	c.release(err)
}

// release closes the socket and frees all that c holds.
func (c *Conn) release(err error) {
	if c.flags&flagDead != 0 {
		return
	}
	l := c.loop.Load()
	c.unlink(l)
	if c.fd >= 0 {
		sysClose(int(c.fd))
		c.fd = noFile
	} else if c.isCarried() {
		l.drop(c, false)
	}
	if err != nil {
		l.causes[c] = err
	}
	c.touch()
}

// unlink takes c out of table, wheel and counts, and drops its queue; the fd is
// the caller's.
func (c *Conn) unlink(l *Loop) {
	c.flags |= flagDead
	if c.fd >= 0 {
		l.engine.table.clear(int(c.fd))
	}
	l.wheel.disarm(c)
	l.arrivals.forget(c)
	l.untrack(c)
	if len(l.resetting) > 0 {
		delete(l.resetting, c)
		delete(l.lingering, c)
	}
	c.dropOut(l)
	l.engine.live.Add(-1)
	l.portOf(c).conns--
}

func (l *Loop) deliverClosed(c *Conn) {
	if len(l.lostPeers) > 0 {
		defer delete(l.lostPeers, c)
	}
	if c.flags&flagSilent != 0 {
		return
	}
	c.flags |= flagSilent
	err := l.causes[c]
	if err != nil {
		delete(l.causes, c)
	}
	h := c.handler
	c.handler = nil
	if h == nil {
		return
	}
	l.current = c
	h.Closed(err)
	l.current = nil
}
