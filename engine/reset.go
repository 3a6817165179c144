//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

// keptResetting is the bit of [Kept].State for a conn in Loop.resetting.
const keptResetting = 1 << 31

// keptWasReset is the bit for a conn whose peer's reset was reported to a write; see [Conn.sendFailed].
const keptWasReset = 1 << 30

// A ResettingCarrier is a [Carrier] that can have its peer see a reset behind all data. Release follows the call.
type ResettingCarrier interface{ CloseWithReset() }

// CloseWithReset is [Conn.Close] with a reset in place of the FIN: unlike Abort, it waits until the peer has received
// all that was written, and the FIN of an earlier CloseWrite. A pipe or a Unix socket has no resets, and is closed in
// order.
func (c *Conn) CloseWithReset() {
	if c.flags&(flagDead|flagClosing) == 0 && (c.isCarried() || !isUnix(int(c.fd))) {
		c.Loop().resetting[c] = true
	}
	c.Close()
}

// CloseWithReset is [Conn.CloseWithReset]. It sends no close_notify.
func (t *TLS) CloseWithReset() { t.c.CloseWithReset() }

// resetOnceReceived is [Conn.finish] after CloseWithReset. No event reports an acknowledgement, so it polls.
func (c *Conn) resetOnceReceived(l *Loop) {
	if c.flags&flagHalfClose != 0 {
		c.sendFIN(l)
	}
	if c.isCarried() {
		if by, ok := l.carriedOf(c).by.(ResettingCarrier); ok {
			by.CloseWithReset()
			c.release(nil)
			return
		}
	} else if _, ok := c.lingerTime(); ok {
		l.readOnce(c) // the handler has to learn whether the peer is writing
	}
	switch {
	case c.flags&flagDead != 0:
	case c.awaitsAck(), c.delaysReset(l):
		c.setTimer(tick)
	case c.flags&(flagFinSent|flagEOF) == flagFinSent|flagEOF: // both directions have ended meanwhile
		c.release(nil)
	default:
		c.fail(nil)
	}
}

// awaitsAck reports whether the reset has to wait for bytes that are on their way.
func (c *Conn) awaitsAck() bool {
	_, isStream := c.lingerTime()
	switch {
	case c.unacked() == 0:
		return false
	case c.isCarried():
		return true
	case isUnix(int(c.fd)): // its peer has them already
		return false
	case isStream && c.flags&flagNoLinger != 0: // a stream that is cut does not wait for a peer that may have vanished
		return sysUnsent(int(c.fd)) > 0
	}
	return true
}

// ReceiveReset resets the conn once it has read the bytes that are held, unless its EOF has come first.
func (x *Carried) ReceiveReset() {
	x.reset = x.reset || !x.ended
	x.ReceiveEnd()
}
