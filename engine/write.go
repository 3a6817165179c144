//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/util/checked"
)

// Write copies p and sends it at the end of the present turn, or of the poll under load, together with all
// else that was written to c until then, in one system call. More than 64 KiB
// go out earlier. A failure closes c later, never during the call; bytes
// written after Close or CloseWrite are dropped.
func (c *Conn) Write(p []byte) {
	if checked.Enabled {
		checked.Inspect(p)
	}
	if len(p) == 0 || c.flags&flagNoWrite != 0 {
		return
	}
	if c.flags&flagBlocked != 0 {
		c.enqueue(p, false)
		return
	}
	if c.Pending()+len(p) > chunkMax {
		c.Send(p)
		return
	}
	l := c.loop.Load()
	if c.out == nil {
		c.out = l.takeOut()
		c.touch()
	}
	c.out.add(l, p)
}

// Send writes p at once, without a copy, if nothing is queued, and behind what
// this turn has gathered in the same system call; it copies only what the kernel did not
// take, or a small p that joins a batch. p is the caller's again when Send returns. Failures are as for Write.
func (c *Conn) Send(p []byte) { c.send(p, false) }

// Lend is Send for bytes that never change again and may be sent to many conns:
// what the kernel does not take is queued without a copy. It counts towards the
// limit of c, but not towards Options.MaxPending, since all conns share it.
func (c *Conn) Lend(p []byte) { c.send(p, true) }

func (c *Conn) send(p []byte, lent bool) {
	if checked.Enabled {
		checked.Inspect(p)
	}
	if len(p) == 0 || c.flags&flagNoWrite != 0 {
		return
	}
	if c.flags&flagBlocked != 0 {
		c.enqueue(p, lent)
		return
	}
	l := c.loop.Load()
	if l.batch.wants(c) && c.Pending()+len(p) <= maxBatchedCopy {
		if c.out == nil {
			c.out = l.takeOut()
		}
		c.out.add(l, p)
		l.addToBatch(c)
		return
	}
	l.batch.direct++
	var n int
	var errno syscall.Errno
	switch {
	case c.isCarried():
		n, errno = l.carriedOf(c).takeBoth(p)
	case c.Pending() == 0:
		n, errno = sysSend(int(c.fd), p)
	default:
		n, errno = l.iov.send2(int(c.fd), c.out.head(), p)
	}
	if errno != 0 && errno != syscall.EAGAIN {
		c.sendFailed(l, errno)
		return
	}
	c.countSent(l, n)
	if c.out != nil || n < len(p) {
		c.queueRest(l, n, p, lent)
	}
}

// queueRest follows a send that has offered what was gathered and then p, of which the kernel has taken n bytes.
func (c *Conn) queueRest(l *Loop, n int, p []byte, lent bool) {
	if gathered := c.Pending(); n < gathered {
		c.out.consume(l, n)
	} else {
		c.dropOut(l)
		p = p[n-gathered:]
	}
	if len(p) > 0 {
		c.block(l)
		c.enqueue(p, lent)
	}
}

// block makes c wait for writability; what it has gathered becomes its queue.
func (c *Conn) block(l *Loop) {
	if c.out == nil {
		c.out = l.takeOut()
	}
	if c.out.n > 0 {
		c.out.fit(l)
	}
	if err := l.room(c, c.out.n, c.out.n); err != nil {
		c.overLimit(l, err)
		return
	}
	c.flags |= flagBlocked
	l.engine.pending.Add(int64(c.out.n))
	c.checkHigh()
	c.touch()
}

// enqueue appends p to the queue of a blocked conn, as it is when it is lent.
func (c *Conn) enqueue(p []byte, lent bool) {
	if c.flags&flagDead != 0 {
		return
	}
	l := c.loop.Load()
	copied := len(p)
	if lent {
		copied = 0
	}
	if err := l.room(c, c.out.n+len(p), copied); err != nil {
		c.overLimit(l, err)
		return
	}
	if lent {
		c.out.lend(p)
	} else {
		l.engine.pending.Add(int64(copied))
		c.out.add(l, p)
	}
	c.checkHigh()
}

// room returns an error if a conn may not have so many bytes queued; copied is the
// number of them that are new and not lent.
func (l *Loop) room(c *Conn, queued, copied int) error {
	switch {
	case queued > c.queueLimit(l):
		return ErrSlowConsumer
	case copied > 0 && l.engine.pending.Load()+int64(copied) > l.engine.limits.pending.Load():
		return ErrMaxPending
	}
	return nil
}

// queueLimit is the most bytes that c may have queued.
func (c *Conn) queueLimit(l *Loop) int {
	if c.limit > 0 {
		return int(c.limit) * limitUnit
	}
	return l.engine.opts.Limit
}

func (c *Conn) checkHigh() {
	if c.out.n > c.highWater() {
		c.flags |= flagOver
	}
}

func (c *Conn) overLimit(l *Loop, err error) {
	l.count.slowConsumers++
	c.fail(err)
}

// flush sends what is gathered or queued, as far as the kernel takes it.
func (c *Conn) flush(l *Loop) {
	if c.out.n == 0 {
		c.dropOut(l)
		return
	}
	for more := true; more; {
		n, want, errno := l.sendOut(c, c.out)
		more = c.sent(l, n, want, errno)
	}
}

// sent accounts for a send that offered want bytes of c.out, and reports whether another should follow.
func (c *Conn) sent(l *Loop, n, want int, errno syscall.Errno) (more bool) {
	if errno != 0 && errno != syscall.EAGAIN {
		c.sendFailed(l, errno)
		return false
	}
	o := c.out
	if checked.Enabled {
		o.inspectLent(n)
	}
	c.countSent(l, n)
	if n == o.n {
		c.dropOut(l)
		return false
	}
	own := o.own()
	o.consume(l, n)
	if c.flags&flagBlocked != 0 {
		l.engine.pending.Add(int64(o.own() - own))
	} else if n < want {
		c.block(l)
	}
	return n == want
}

// countSent notes that the kernel has taken n bytes.
func (c *Conn) countSent(l *Loop, n int) {
	l.portOf(c).bytesOut += int64(n)
	if n > 0 {
		c.flags |= flagAdvanced
	}
}

// sendOut sends what it can of o in one call; want is how much it offered.
func (l *Loop) sendOut(c *Conn, o *outbound) (n, want int, errno syscall.Errno) {
	if !c.isCarried() {
		return l.iov.sendOut(int(c.fd), o)
	}
	n, errno = l.carriedOf(c).take(o.head())
	return n, len(o.head()), errno
}

// sendFailed ends c, unless it is the socket of a splice or its handler still has something to read.
func (c *Conn) sendFailed(l *Loop, errno syscall.Errno) {
	if j, ok := c.handler.(*spliceEnd); ok && !c.isCarried() {
		j.peerClosed(l)
	} else if (errno == syscall.EPIPE || errno == syscall.ECONNRESET) && c.readsToEnd() {
		c.stopWriting(l)
		if errno == syscall.ECONNRESET { // the kernel reports it only once, and the last read would look like a FIN
			l.causes[c] = errno
		}
	} else {
		c.fail(errno)
	}
}

// A Finisher is a [Handler] that wants all that a peer has sent before it closed its socket. For it, a write to such
// a peer is dropped, and does not end the conn while there is something to read. It must not stay paused for ever.
type Finisher interface{ ReadsToEnd() }

// A Backlogger is a [Finisher] that reads ahead: while it has a backlog, that counts as something to read.
type Backlogger interface{ HasBacklog() bool }

// readsToEnd reports whether the handler is a [Finisher] that has not read everything.
func (c *Conn) readsToEnd() bool {
	if _, ok := c.topHandler().(Finisher); !ok || c.fd < 0 || c.flags&flagClosing != 0 {
		return false
	}
	if h, ok := c.topHandler().(Backlogger); ok && c.flags&flagEOF == 0 && h.HasBacklog() {
		return true
	}
	return c.hasInput()
}

// hasInput reports whether the socket has unread bytes.
func (c *Conn) hasInput() bool {
	var b [1]byte
	n, _, _ := unix.Recvfrom(int(c.fd), b[:], unix.MSG_PEEK)
	return n > 0
}

// stopWriting drops what is queued and all that is written later; reading goes on.
func (c *Conn) stopWriting(l *Loop) {
	c.dropOut(l)
	c.flags |= flagHalfClose | flagFinSent | flagUnheard
	c.touch()
}
