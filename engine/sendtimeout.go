//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A progress is what a loop knows about a conn that waits for its peer: one that has queued output, or is closing.
// Other conns have none, and cost nothing here.
type progress struct {
	unacked  int           // bytes in the kernel at the last sweep
	waiting  bool          // the peer had not received everything at the last sweep
	advanced time.Duration // when the peer last received something, by Engine.elapsed
	heard    time.Duration // when it last sent something to a closing conn
}

// SendTimeout returns [Options].SendTimeout, for protocols that have flow control of their own.
func (e *Engine) SendTimeout() time.Duration { return e.opts.SendTimeout }

// ReportSendTimeout counts and reports a peer that was cut by the send timeout. Loop only.
func (l *Loop) ReportSendTimeout(peer netip.AddrPort) {
	l.count.sendTimeouts++
	if report := l.engine.opts.OnSendTimeout; report != nil {
		report(peer)
	}
}

// Sending reports whether the peer has yet to receive bytes that were written, be they queued or in the kernel.
// If so, the send timeout applies to c until the peer has them all.
func (c *Conn) Sending() bool {
	if c.flags&flagDead != 0 || c.Pending() == 0 && c.unacked() == 0 {
		return false
	}
	c.flags |= flagAwaited
	c.touch()
	return true
}

// unacked returns the number of bytes that the kernel has taken and the peer has not acknowledged. A carrier only
// tells whether there are any, if it has a method Sending.
func (c *Conn) unacked() int {
	if c.isCarried() {
		by, ok := c.Loop().carriedOf(c).by.(SendingCarrier)
		return boolInt(ok && by.Sending())
	}
	if c.fd < 0 {
		return 0
	}
	n := sysUnacked(int(c.fd))
	if c.flags&flagFinSent != 0 && n <= c.endLen() {
		return 0
	}
	return n
}

// endLen returns how many sequence numbers only end the stream: one for the FIN, and those of a close_notify before it.
func (c *Conn) endLen() int {
	if t, ok := c.handler.(*TLS); ok && t.flags&closeNotified != 0 {
		return 1 + t.alertLen()
	}
	return 1
}

// track has the sweeps look at c.
func (l *Loop) track(c *Conn) {
	if l.tracked == nil {
		l.tracked = make(map[*Conn]progress)
		l.After(l.engine.opts.sweepInterval(), l.sweepTracked)
	}
	l.arrivals.forget(c)
	c.flags |= flagTracked
	l.tracked[c] = progress{advanced: l.engine.elapsed()}
}

// sweepInterval is the time between two looks at a peer's progress.
func (o *Options) sweepInterval() time.Duration {
	return min(o.SendTimeout/10, o.CloseTimeout/5, time.Second)
}

func (l *Loop) untrack(c *Conn) {
	if c.flags&flagTracked != 0 {
		c.flags &^= flagTracked
		delete(l.tracked, c)
		delete(l.deferred.unswept, c)
	}
}

// sweepTracked polls the tracked conns. Events are not enough: the kernel reports a socket as writable only when much
// of its buffer is free, and does not report at all that its last bytes were acknowledged.
func (l *Loop) sweepTracked() {
	if l.deferred.unswept != nil { // the last sweep is still under way
		l.After(l.engine.opts.sweepInterval(), l.sweepTracked)
		return
	}
	l.deferred.unswept, l.tracked = l.tracked, nil // maps do not shrink
	l.sweepSome()
}

// sweepSome does one turn's share of a sweep, and posts itself for the rest.
func (l *Loop) sweepSome() {
	d := &l.deferred
	defer func() {
		if len(d.unswept) > 0 {
			l.Post(l.sweepSome)
		} else {
			d.unswept = nil
		}
	}()
	n, now := l.Budget(), l.engine.elapsed()
	for c, p := range d.unswept {
		l.untrack(c)
		if p.check(l, c, now) {
			l.track(c)
			l.tracked[c] = p
		}
		if n--; n == 0 {
			return
		}
	}
}

// check is the one place that gives up a peer for being slow. It reports whether c still waits for its peer.
func (p *progress) check(l *Loop, c *Conn, now time.Duration) bool {
	if c.flags&(flagBlocked|flagClosing|flagAwaited) == 0 {
		return false
	}
	unacked, waited := c.unacked(), p.waiting
	if c.flags&flagAdvanced != 0 || unacked != p.unacked {
		p.advanced = now
	}
	if c.flags&flagHeard != 0 {
		p.heard = now
	}
	c.flags &^= flagAdvanced | flagHeard
	p.unacked, p.waiting = unacked, c.Pending() > 0 || unacked > 0
	switch {
	case p.waiting:
		if waited {
			c.flags |= flagSlow
		}
		c.checkStalled(l, now-p.advanced)
	case c.flags&flagClosing == 0:
		c.flags &^= flagAwaited
		return false
	case l.resetting[c]:
		c.touch()
	case p.hasLingered(c, &l.engine.opts, now):
		c.release(nil)
	}
	return c.flags&flagDead == 0
}

// checkStalled resets c if its peer has received nothing for the send timeout.
//
// A pipe or a carrier is exempt. It stalls because a socket further on does, and sees that socket's progress only in
// large steps, so that socket's send timeout decides.
func (c *Conn) checkStalled(l *Loop, stalled time.Duration) {
	if c.isCarried() {
		return
	}
	if c.flags&flagEOF != 0 && c.out == nil { // the poller does not watch it, and would not report a reset
		if err := c.resetError(); err != nil {
			c.fail(err)
			return
		}
	}
	if stalled >= l.engine.opts.SendTimeout && !l.engine.isPipe(int(c.fd)) {
		l.ReportSendTimeout(c.RemoteAddr())
		c.fail(ErrSendTimeout)
	}
}

// resetError returns an error if the connection has ended with bytes that the peer has not received. The kernel reports
// a reset only once, perhaps to a write, and goes on counting those bytes.
func (c *Conn) resetError() error {
	if errno, _ := unix.GetsockoptInt(int(c.fd), unix.SOL_SOCKET, unix.SO_ERROR); errno != 0 {
		return syscall.Errno(errno)
	}
	if _, err := unix.Getpeername(int(c.fd)); err != nil && c.unacked() > 0 {
		return syscall.EPIPE
	}
	return nil
}

// hasLingered reports whether a closing conn whose peer has received everything has waited long enough for its FIN.
func (p *progress) hasLingered(c *Conn, o *Options, now time.Duration) bool {
	silence := o.CloseTimeout
	if c.flags&flagSlow != 0 { // it has yet to read what is in its own kernel, and a reset may destroy that
		silence = max(silence, o.SendTimeout)
	}
	return !c.lingers() || now-max(p.advanced, p.heard) >= silence || now-p.advanced >= max(o.LingerTime, silence)
}
