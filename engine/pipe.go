//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net/netip"
	"syscall"
)

// A pipe is a listener that only this process reaches. Nothing listens: each connection is a
// pair of connected sockets, one of which is given to the listener as if it had been accepted.
// Whatever works for a tcp connection works for them. So that a pipe can stand wherever an
// address does, it has one: that of no host, with the pipe's name as its zone.

// PipeAddr is the address of the pipe of that name, for [Engine.Listen] and [Loop.Dial].
func PipeAddr(name string) netip.AddrPort {
	return netip.AddrPortFrom(netip.IPv6Unspecified().WithZone(name), 0)
}

// PipeName is the name of the pipe at addr, "" for all other addresses.
func PipeName(addr netip.AddrPort) string {
	if a := addr.Addr(); a.Zone() != "" && a.WithZone("") == netip.IPv6Unspecified() {
		return a.Zone()
	}
	return ""
}

// listenPipe is Listen for a pipe.
func (e *Engine) listenPipe(addr netip.AddrPort, o ListenOptions) (*Listener, error) {
	ln := &Listener{opts: o, addr: addr, port: e.ports.number(addr, o.Kind)}
	for _, l := range e.loop {
		ln.acceptors = append(ln.acceptors, &acceptor{loop: l, listener: ln, fd: -1})
	}
	if _, taken := e.pipes.LoadOrStore(addr, ln); taken {
		return nil, listenError(addr, syscall.EADDRINUSE)
	}
	return ln, nil
}

// connectPipe opens a connection through the pipe at addr and returns our end. The other end
// is accepted on loop l in a later turn, with the listener's limits.
func (e *Engine) connectPipe(addr netip.AddrPort, l *Loop) (int, error) {
	ln, ok := e.pipes.Load(addr)
	if !ok {
		return -1, syscall.ECONNREFUSED
	}
	ends, err := socketPair()
	if err != nil {
		return -1, err
	}
	a := ln.(*Listener).acceptors[l.index]
	if !l.Post(func() { a.take(ends[1]) }) {
		closeAll(ends[:])
		return -1, ErrStopped
	}
	return ends[0], nil
}

// take accepts one end of a pair.
func (a *acceptor) take(fd int) {
	a.fresh = a.fresh[:0]
	a.admit(fd, netip.AddrPort{})
	a.readFresh()
}

// orPipe is addr, or where the kernel knows none the address of the pipe that c was accepted
// from, if it was.
func (c *Conn) orPipe(addr netip.AddrPort) netip.AddrPort {
	if addr.IsValid() {
		return addr
	}
	if pipe := c.loop.Load().engine.ports.address(c.port()); PipeName(pipe) != "" {
		return pipe
	}
	return addr
}
