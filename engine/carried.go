//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net/netip"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/checked"
)

// A Carrier takes the place of the kernel for a conn that has no socket, such as one of many in a tunnel. The handler
// of that conn notices no difference. All methods are called on the conn's loop, and none may call its handler.
type Carrier interface {
	// Take is given what the conn sends, and copies what it keeps. The rest is queued until [Carried.Writable]. ok is
	// false when the peer is gone.
	Take(p []byte) (n int, ok bool)
	// Delivered is called when the handler has read n more bytes.
	Delivered(n int)
	// End is called when the conn closes its sending direction.
	End()
	// Release is the last call. reset says that the conn has failed, or was aborted.
	Release(reset bool)
	// Addr is the address of both ends.
	Addr() netip.AddrPort
	// Lasts reports whether the conn survives a binary upgrade.
	Lasts() bool
}

// The optional methods of a [Carrier].
type (
	// A SendingCarrier knows whether the peer has yet to receive bytes; see [Conn.Sending].
	SendingCarrier interface{ Sending() bool }
	// A RetiringCarrier may stop taking new conns; see [Conn.Retired].
	RetiringCarrier interface{ Retired() bool }
	// A NamingCarrier tells the peer for which client a conn is dialed; see [Conn.For].
	NamingCarrier interface{ For(client netip.AddrPort) }
)

// A Carried is a conn without a socket as its [Carrier] sees it. Its methods run on the conn's loop, and do nothing
// after Release.
type Carried struct {
	loop   *Loop
	c      *Conn // nil after a binary upgrade, until the conn is restored
	by     Carrier
	unread *outbound // received while the conn was paused; nil when there is nothing
	ended  bool      // EOF follows the unread bytes
	reset  bool      // or a reset in its place
}

// noFile is the fd of a conn that has lost its socket. Smaller ones encode an index into [Loop].carried.
const noFile = -1

func (c *Conn) isCarried() bool { return c.fd < noFile }

func (l *Loop) carriedOf(c *Conn) *Carried { return l.carried[noFile-1-c.fd] }

// newCarried makes the conn of x.
func (l *Loop) newCarried(x *Carried, port uint8) *Conn {
	at := len(l.carried)
	if n := len(l.vacant); n > 0 {
		at, l.vacant = l.vacant[n-1], l.vacant[:n-1]
		l.carried[at] = x
	} else {
		l.carried = append(l.carried, x)
	}
	l.engine.carried.Add(1)
	x.c = l.newConn(noFile-1-at, port)
	return x.c
}

// Carry returns a Carried whose conn is yet to be opened by Accept or Dial. Loop only.
func (l *Loop) Carry(by Carrier) *Carried { return &Carried{loop: l, by: by} }

// Accept opens the conn as if the listener at addr had accepted it.
func (x *Carried) Accept(addr netip.AddrPort, open func(*Conn) Handler) {
	l := x.loop
	defer l.isolated(l.current)
	port := l.portAt(addr)
	l.ports[port].accepted++
	l.admit(l.newCarried(x, port), open)
}

// Dial opens the conn as [Loop.Dial] does. It is connecting until Connect or Fail.
func (x *Carried) Dial(open func(*Conn) Handler) {
	l := x.loop
	c := l.newCarried(x, 0)
	c.flags |= flagConnecting | flagBlocked
	c.out = l.takeOut()
	l.admit(c, open)
}

// Divert has [Loop.Dial] leave connections to the pipe at addr to dial, which calls [Carried.Dial].
func (e *Engine) Divert(addr netip.AddrPort, dial func(l *Loop, open func(*Conn) Handler)) {
	e.diverted.Store(addr, dial)
}

// diverts dials addr by the function given to Divert, and reports false if there is none.
func (l *Loop) diverts(addr netip.AddrPort, open func(*Conn) Handler) bool {
	if PipeName(addr) == "" {
		return false
	}
	dial, ok := l.engine.diverted.Load(addr)
	if ok {
		dial.(func(*Loop, func(*Conn) Handler))(l, open)
	}
	return ok
}

// For passes the client's address to the carrier of a connecting conn, if the carrier has a For method.
func (c *Conn) For(client netip.AddrPort) {
	if !c.isCarried() {
		return
	}
	if by, ok := c.Loop().carriedOf(c).by.(NamingCarrier); ok {
		by.For(client)
	}
}

// Retired reports whether the carrier of c takes no new conns, so that c should not be reused for another request.
func (c *Conn) Retired() bool {
	if !c.isCarried() {
		return false
	}
	by, ok := c.Loop().carriedOf(c).by.(RetiringCarrier)
	return ok && by.Retired()
}

// Retired is [Conn.Retired].
func (t *TLS) Retired() bool { return t.c.Retired() }

// Receipts returns the carrier of c if that has receipts.
func (c *Conn) Receipts() transport.Receipts {
	if c.isCarried() {
		if by, ok := c.Loop().carriedOf(c).by.(transport.Receipts); ok {
			return by
		}
	}
	return c.Defaults.Receipts()
}

// Receipts is [Conn.Receipts].
func (t *TLS) Receipts() transport.Receipts { return t.c.Receipts() }

// Queued returns the first bytes written to a connecting conn. The caller must not retain them.
func (x *Carried) Queued() []byte {
	if x.by == nil || x.c.Pending() == 0 {
		return nil
	}
	return x.c.out.head()
}

// answerTime is the least that remains of a dialed conn's timeout after it has waited for its carrier.
const answerTime = 5 * time.Second

// Connect establishes a connecting conn with by as its new carrier. The first sent bytes of Queued are not sent again.
func (x *Carried) Connect(by Carrier, sent int) {
	if x.by == nil {
		return
	}
	c, l := x.c, x.loop
	x.by = by
	c.out.consume(l, sent)
	l.engine.pending.Add(-int64(sent))
	if c.timer.next != nil {
		c.due = max(c.due, l.engine.now()+ticks(answerTime))
	}
	defer l.isolated(l.current)
	l.established(c)
}

// isolated is deferred around a carried conn's handler when it runs inside another conn's, so that a panic closes only
// the carried conn.
func (l *Loop) isolated(outer *Conn) {
	if v := recover(); v != nil {
		l.blame(v)
	}
	l.current = outer
}

// Receive gives the conn bytes, which its handler may change. They are held while it is paused.
func (x *Carried) Receive(p []byte) {
	l := x.loop
	switch {
	case x.by == nil || len(p) == 0:
	case x.c != nil && x.unread == nil && x.c.flags&flagNoRead == 0:
		x.deliver(p)
	case l.engine.pending.Load()+int64(len(p)) > l.engine.limits.pending.Load():
		l.count.slowConsumers++
		x.Fail(ErrMaxPending)
	default:
		x.hold(p)
	}
}

func (x *Carried) hold(p []byte) {
	l := x.loop
	if x.unread == nil {
		x.unread = l.takeOut()
	}
	first := x.unread.n == 0
	x.unread.add(l, p)
	l.engine.pending.Add(int64(len(p)))
	if first {
		x.unread.fit(l)
	}
}

func (x *Carried) deliver(p []byte) {
	c, l := x.c, x.loop
	defer l.isolated(l.current)
	l.portOf(c).bytesIn += int64(len(p))
	if c.flags&flagClosing != 0 {
		c.discarded(p)
	} else {
		l.current = c
		c.handler.Data(p)
		if checked.Enabled {
			checked.Fill(p)
		}
	}
	if x.by != nil {
		x.by.Delivered(len(p))
	}
}

// Unread is the number of bytes that are held.
func (x *Carried) Unread() int {
	if x.unread == nil {
		return 0
	}
	return x.unread.n
}

// Finished reports whether the handler has been told of the peer's end.
func (x *Carried) Finished() bool { return x.c.flags&flagEOF != 0 }

// HoldsEnd reports whether all that the peer will send has arrived, and the handler has yet to read some of it or its
// EOF.
func (x *Carried) HoldsEnd() bool { return x.ended && x.c != nil && (x.unread != nil || !x.Finished()) }

// ReceiveEnd gives the conn EOF, after the bytes that are held.
func (x *Carried) ReceiveEnd() {
	x.ended = true
	if x.by != nil && x.c != nil {
		x.c.touch()
	}
}

// catchUp delivers what is held, and the end behind it, as far as the conn reads. It is called when a turn ends.
func (x *Carried) catchUp() {
	l := x.loop
	for x.unread != nil && x.c.flags&flagNoRead == 0 {
		n := copy(l.buf, x.unread.head())
		x.forget(n)
		x.deliver(l.buf[:n])
	}
	switch c := x.c; {
	case !x.ended || x.unread != nil || c.flags&flagNoRead != 0:
	case x.reset:
		c.fail(syscall.ECONNRESET)
	default:
		l.peerEnded(c)
	}
}

// forget drops the first n bytes that are held.
func (x *Carried) forget(n int) {
	l := x.loop
	l.engine.pending.Add(-int64(n))
	x.unread.consume(l, n)
	if x.unread.n == 0 {
		l.giveOut(x.unread)
		x.unread = nil
	}
}

// Writable retries the writes that Take has left queued.
func (x *Carried) Writable() {
	if c := x.c; x.by != nil && c != nil && c.flags&(flagBlocked|flagConnecting) == flagBlocked {
		c.flush(x.loop)
		c.touch()
	}
}

// Fail resets the conn, whose handler gets err.
func (x *Carried) Fail(err error) {
	if x.c != nil {
		x.c.fail(err)
	} else {
		x.release(true)
	}
}

// take is send(2) for a carried conn.
func (x *Carried) take(p []byte) (int, syscall.Errno) {
	n, ok := x.by.Take(p)
	if !ok {
		return 0, syscall.EPIPE
	}
	return n, 0
}

// takeBoth sends what the conn has gathered in this turn, and p behind it.
func (x *Carried) takeBoth(p []byte) (n int, errno syscall.Errno) {
	if gathered := x.c.Pending(); gathered > 0 {
		n, errno = x.take(x.c.out.head())
		if n < gathered {
			return n, errno
		}
	}
	more, errno := x.take(p)
	return n + more, errno
}

// drop takes the place of closing the socket of c.
func (l *Loop) drop(c *Conn, reset bool) {
	x, at := l.carriedOf(c), int(noFile-1-c.fd)
	l.carried[at], l.vacant = nil, append(l.vacant, at)
	l.engine.carried.Add(-1)
	c.fd = noFile
	x.release(reset)
}

func (x *Carried) release(reset bool) {
	if x.unread != nil {
		x.forget(x.unread.n)
	}
	if by := x.by; by != nil {
		x.by = nil
		by.Release(reset)
	}
}

// each calls fn for every conn of the loop.
func (l *Loop) each(fn func(*Conn)) {
	for _, x := range l.carried {
		if x != nil {
			fn(x.c)
		}
	}
	l.engine.table.each(l, fn)
}

// A CarriedSnapshot is the snapshot of a [Carried], which its carrier saves across a binary upgrade.
type CarriedSnapshot struct {
	FD     int // as in the [Kept] of its conn
	Unread []byte
	Ended  bool
	Reset  bool
}

// Snapshot returns the snapshot of x.
func (x *Carried) Snapshot() CarriedSnapshot {
	k := CarriedSnapshot{FD: int(x.c.fd), Ended: x.ended, Reset: x.reset}
	if x.unread != nil {
		var held Kept
		x.unread.keep(&held)
		k.Unread = held.Pending
	}
	return k
}

// Continue restores k into a new x. Its conn is then restored through [Kept.CarriedBy], or else x is abandoned.
func (x *Carried) Continue(k *CarriedSnapshot) {
	x.ended, x.reset = k.Ended, k.Reset
	if len(k.Unread) > 0 {
		x.hold(k.Unread)
	}
}

// Abandon resets x unless its conn has been restored.
func (x *Carried) Abandon() {
	if x.c == nil {
		x.release(true)
	}
}
