//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"fmt"
)

// What cannot leave its loop, such as a carried conn or an HTTP/2 stream, is reached from elsewhere through a socket
// pair.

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

// Adopt makes a conn of l of the connected TCP socket fd, which package net has accepted and made non-blocking. It
// closes fd if l has ended. It is safe for any goroutine.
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
