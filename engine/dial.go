//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"fmt"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// Dial connects to addr without blocking. open is called at once with the
// connecting conn; what is written to it is sent once the connection is
// established, which [Connected] reports. A failure, or [ErrDialTimeout] once
// timeout has passed (0 = the kernel's own, about two minutes), ends in Closed.
// addr may be that of a pipe or a Unix socket. open may return a [Sourced]. Loop only.
func (l *Loop) Dial(addr netip.AddrPort, timeout time.Duration, open func(*Conn) Handler) {
	l.dial(addr, timeout, false, open)
}

// DialWide is Dial for a conn that carries many clients; see [ListenOptions].Wide.
func (l *Loop) DialWide(addr netip.AddrPort, timeout time.Duration, open func(*Conn) Handler) {
	l.dial(addr, timeout, true, open)
}

func (l *Loop) dial(addr netip.AddrPort, timeout time.Duration, wide bool, open func(*Conn) Handler) {
	l.count.dialed++
	if l.diverts(addr, open) {
		return
	}
	fd, err := l.dialSocket(addr, l.engine.optionsOf(wide))
	c := l.newConn(fd, 0)
	c.flags |= flagConnecting | flagBlocked
	c.out = l.takeOut()
	sources := &l.engine.ports.system
	l.admit(c, func(c *Conn) Handler {
		h := open(c)
		if s, ok := h.(Sourced); ok {
			h, sources = s.Handler, s.Sources
		}
		return h
	})
	switch {
	case err != nil || c.flags&flagDead != 0 || PipeName(addr) != "":
	case unixsock.Is(addr):
		err = l.engine.connectUnix(fd, addr)
	default:
		err = sources.Connect(fd, addr)
	}
	if err != nil {
		c.fail(fmt.Errorf("engine: dial %s: %w", unixsock.Format(addr), err))
	}
	l.watchDial(c, addr, timeout)
	if isTCP(addr) {
		l.watchServer(c, addr)
	}
}

// isTCP reports whether addr is neither a pipe nor a Unix socket.
func isTCP(addr netip.AddrPort) bool { return PipeName(addr) == "" && !unixsock.Is(addr) }

// watchDial reports a dial that is not established after Options.SlowDial, and ends it after timeout.
func (l *Loop) watchDial(c *Conn, addr netip.AddrPort, timeout time.Duration) {
	o := &l.engine.opts
	isEstablished := func() bool { return c.loop.Load() != l || c.flags&flagConnecting == 0 }
	expireAfter := func(left time.Duration) {
		if timeout <= 0 || c.flags&flagDead != 0 {
			return
		}
		l.After(left, func() {
			if !isEstablished() {
				c.fail(fmt.Errorf("%w: %s after %v", ErrDialTimeout, addr, timeout))
			}
		})
	}
	if o.OnSlowDial == nil || timeout > 0 && timeout <= o.SlowDial {
		expireAfter(timeout)
		return
	}
	l.After(o.SlowDial, func() {
		if !isEstablished() {
			o.OnSlowDial(addr)
			expireAfter(timeout - o.SlowDial)
		}
	})
}

// dialSocket returns a socket for addr, which is already connected if addr is a pipe. The fd is -1 when there is none.
func (l *Loop) dialSocket(addr netip.AddrPort, o *Options) (int, error) {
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
	fd, err := streamSocket(family)
	if err != nil {
		return -1, err
	}
	return fd, setConnOptions(fd, o)
}

// finishConnect finds out how a connect ended. An event alone proves nothing: it
// may have been meant for an earlier owner of the fd.
func (l *Loop) finishConnect(c *Conn) {
	fd := int(c.fd)
	if v, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ERROR); err != nil || v != 0 {
		if err == nil {
			err = syscall.Errno(v)
		}
		c.fail(fmt.Errorf("engine: dial: %w", err))
		return
	}
	if _, err := unix.Getpeername(fd); err == nil || isUnix(fd) { // BSD forgets a Unix peer that has closed already
		l.established(c)
	}
}

// established tells the handler of a dialled conn, and sends what has waited.
func (l *Loop) established(c *Conn) {
	c.flags &^= flagConnecting
	c.touch()
	if h, ok := c.handler.(Connected); ok {
		l.current = c
		h.Connected()
		l.current = nil
	}
	if c.flags&flagDead == 0 && c.out != nil {
		c.flush(l)
	}
}
