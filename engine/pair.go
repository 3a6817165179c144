//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"fmt"
	"net"
	"net/netip"
	"os"
)

// What cannot leave its loop, such as a carried conn or an HTTP/2 stream, is reached from elsewhere through a socket pair.

// Pair opens both ends of a new socket pair on l. It gives one to open, and returns the other, which ignores its events
// until it gets a handler. Loop only.
func (l *Loop) Pair(open func(*Conn) Handler) (*Conn, error) {
	ends, err := socketPair()
	if err != nil {
		return nil, fmt.Errorf("engine: socket pair: %w", err)
	}
	l.openSocket(ends[0], open)
	return l.openSocket(ends[1], func(*Conn) Handler { return leftOver{} }), nil
}

// Bridge splices c to a socket pair, and returns the other end for a goroutine that blocks. The handler of c gets no more
// calls, not even Closed. After an error c goes on as before.
func (c *Conn) Bridge() (net.Conn, error) {
	if c.flags&(flagDead|flagClosing|flagConnecting|flagMoving) != 0 {
		return nil, ErrClosed
	}
	ends, err := socketPair()
	if err != nil {
		return nil, fmt.Errorf("engine: socket pair: %w", err)
	}
	nc, err := newBlockingEnd(ends[0], c.LocalAddr())
	if err != nil {
		sysClose(ends[1])
		return nil, err
	}
	own, socket := newSplice()
	c.SetHandler(own.open(c))
	c.Loop().openSocket(ends[1], socket.open)
	return nc, nil
}

// Adopt makes a conn of l of the connected TCP socket fd, which package net has accepted and made non-blocking. It closes
// fd if l has ended. It is safe for any goroutine.
func (l *Loop) Adopt(fd int, open func(*Conn) Handler) {
	if !l.Post(func() { l.openSocket(fd, open) }) {
		sysClose(fd)
	}
}

// openSocket makes a conn of fd. It may be called inside the handler of another conn.
func (l *Loop) openSocket(fd int, open func(*Conn) Handler) *Conn {
	c, outer := l.newConn(fd, 0), l.current
	l.admit(c, open)
	l.current = outer
	return c
}

// A blockingEnd is the end of a socket pair that a goroutine uses. The kernel knows no address for it.
type blockingEnd struct {
	*net.UnixConn
	addr netip.AddrPort
}

// newBlockingEnd closes fd in any case: package net goes on with a duplicate.
func newBlockingEnd(fd int, addr netip.AddrPort) (net.Conn, error) {
	f := os.NewFile(uintptr(fd), "pair")
	defer f.Close()
	nc, err := net.FileConn(f)
	if err != nil {
		return nil, fmt.Errorf("engine: socket pair: %w", err)
	}
	return blockingEnd{nc.(*net.UnixConn), addr}, nil
}

func (e blockingEnd) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(e.addr) }
func (e blockingEnd) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(e.addr) }
