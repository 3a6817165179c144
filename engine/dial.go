//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"cmp"
	"fmt"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// Dial connects to addr without blocking. open is called at once with the
// connecting conn; what is written to it is sent once the connection is
// established, which [Connected] reports. A failure, or [ErrDialTimeout] once
// timeout has passed (0 = the kernel's own, about two minutes), ends in Closed.
// addr may be that of a pipe or a Unix socket. Loop only.
func (l *Loop) Dial(addr netip.AddrPort, timeout time.Duration, open func(*Conn) Handler) {
	l.DialWith(addr, DialOptions{Timeout: timeout}, open)
}

// DialOptions are the options of [Loop.DialWith].
type DialOptions struct {
	Timeout time.Duration
	Sources *Sources // nil leaves the source address to the system
	Wide    bool     // the conn carries many clients; see [ListenOptions].Wide
	// IsProbe says that the conn is not watched for silence: its result is what decides whether the server is silent.
	IsProbe bool
	// With Pacing, a conn that the server's listen queue drops ends with a [pacing.DroppedError]; see also [Repeater].
	Pacing pacing.Ticket
}

// DialWith is [Loop.Dial] with options.
func (l *Loop) DialWith(addr netip.AddrPort, o DialOptions, open func(*Conn) Handler) {
	l.count.dialed++
	o.Pacing = o.Pacing.Within(o.Timeout)
	if l.diverts(addr, open) {
		o.Pacing.Cancel()
		return
	}
	fd, err := l.dialSocket(addr)
	c := l.newConn(fd, 0)
	c.flags |= flagConnecting | flagBlocked
	c.out = l.takeOut()
	l.admit(c, open)
	switch {
	case err != nil || c.flags&flagDead != 0:
	case isTCP(addr):
		l.newDials = append(l.newDials, newDial{c, addr, o})
		return
	case unixsock.Is(addr):
		err = l.engine.connectUnix(fd, addr)
	}
	l.watchDial(c, addr, &o, err)
}

// A newDial is a TCP dial that connects at the end of its turn. A connect runs enough of the kernel to evict the handlers
// from the processor's caches, so a turn that admits many clients costs a tenth less if its connects follow each other.
type newDial struct {
	conn    *Conn
	addr    netip.AddrPort
	options DialOptions
}

// connectNewDials precedes the settling of any conn. After a panic, the next call goes on with the next dial.
func (l *Loop) connectNewDials() {
	for l.connected < len(l.newDials) {
		n := l.newDials[l.connected]
		l.newDials[l.connected] = newDial{}
		l.connected++
		l.connect(n.conn, n.addr, &n.options)
	}
	l.newDials, l.connected = l.newDials[:0], 0
}

// connect starts the TCP handshake of c, unless c has been closed since its dial.
func (l *Loop) connect(c *Conn, addr netip.AddrPort, o *DialOptions) {
	if c.flags&flagDead != 0 {
		o.Pacing.Cancel()
		return
	}
	err := setConnOptions(int(c.fd), l.engine.optionsOf(o.Wide))
	if err == nil {
		err = cmp.Or(o.Sources, &l.engine.ports.system).Connect(int(c.fd), addr)
	}
	l.watchDial(c, addr, o, err)
	if !o.IsProbe {
		l.watchServer(c, addr)
		l.backdate(c, addr, o.Pacing.Waited)
	}
}

// backdate has the silence of addr count from before the dial of c, whose client has been trying for that long.
func (l *Loop) backdate(c *Conn, addr netip.AddrPort, waited time.Duration) {
	if waited == 0 {
		return
	}
	if w := l.servers[addr]; w != nil && len(w.conns) > 0 && w.conns[len(w.conns)-1].Conn == c {
		w.conns[len(w.conns)-1].since -= uint32(waited / tick)
	}
}

// IsConnecting reports whether c was dialed and is not established, or has ended in that state.
func (c *Conn) IsConnecting() bool { return c.flags&flagConnecting != 0 }

// isTCP reports whether addr is neither a pipe nor a Unix socket.
func isTCP(addr netip.AddrPort) bool { return PipeName(addr) == "" && !unixsock.Is(addr) }

// dialSocket returns a socket for addr, which is already connected if addr is a pipe. The fd is -1 when there is none.
func (l *Loop) dialSocket(addr netip.AddrPort) (int, error) {
	if PipeName(addr) != "" {
		return l.engine.connectPipe(addr, l)
	}
	if unixsock.Is(addr) {
		return streamSocket(unix.AF_UNIX)
	}
	family := unix.AF_INET6
	if addr.Addr().Unmap().Is4() {
		family = unix.AF_INET
	}
	return streamSocket(family)
}

// finishConnect finds out how a connect ended. An event alone proves nothing: it
// may have been meant for an earlier owner of the fd.
func (l *Loop) finishConnect(c *Conn) {
	fd := int(c.fd)
	if sysPeer(fd).IsValid() { // a TCP socket with an error has no peer
		l.established(c)
		return
	}
	if v, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ERROR); err != nil || v != 0 {
		if err == nil {
			err = syscall.Errno(v)
		}
		if errno := syscall.Errno(v); c.hasGreeting(errno) {
			c.sendFailed(l, errno)
			l.established(c)
			l.readLater(c) // kqueue does not repeat this event
			return
		}
		c.fail(fmt.Errorf("engine: dial: %w", err))
		return
	}
	if isUnix(fd) { // which is connected at once
		l.established(c)
	}
}

// hasGreeting reports whether the server of c, whose connect seems to have failed with errno, has accepted c and sent
// bytes before its reset. Only a byte stream passes those on. For a request, a failed connect is the better result:
// nothing was sent, so another server can take it.
func (c *Conn) hasGreeting(errno syscall.Errno) bool {
	_, isStream := c.lingerTime()
	return isStream && (errno == syscall.ECONNRESET || errno == syscall.EPIPE) && c.hasInput()
}

// hasJustConnected reports whether c was dialed in this turn, and is connected already. That is usual for a server on this
// host, and for a nearby one in a turn that dials many. Such a conn need not wait for the poller.
func (c *Conn) hasJustConnected() bool {
	isNewDial := c.flags&(flagConnecting|flagWriteOn) == flagConnecting
	return isNewDial && c.fd >= 0 && sysPeer(int(c.fd)).IsValid()
}

// established tells the handler of a dialled conn, and sends what has waited.
func (l *Loop) established(c *Conn) {
	d := l.dials[c]
	if d != nil && c.flags&flagDead == 0 && d.dropIfResent() {
		return
	}
	c.flags &^= flagConnecting
	c.touch()
	if h, ok := c.handler.(Connected); ok {
		l.current = c
		h.Connected()
		l.current = nil
	}
	if c.flags&flagDead == 0 && c.out != nil {
		c.sendFirstBytes(l)
	}
	if d != nil && d.pacing.IsPaced() { // frees its place as early as possible, now that its first bytes have left
		d.checkAfter(0)
	}
}

// sendFirstBytes sends what was written while c was connecting. In a busy loop, a short request joins the batch.
func (c *Conn) sendFirstBytes(l *Loop) {
	o := c.out
	isShort := len(o.chunks) == 1 && o.lent == 0 && o.n <= maxBatchedCopy
	if !isShort || c.flags&flagBlocked == 0 || !l.batch.wants(c) {
		c.flush(l)
		return
	}
	c.flags &^= flagBlocked
	l.engine.pending.Add(-int64(o.n))
	l.addToBatch(c)
}
