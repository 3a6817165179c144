//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"fmt"

	"github.com/kzfast/kzfast/internal/transport"
)

// A carried conn cannot leave its carrier's loop. When Move needs it elsewhere, it gets one end of a socket pair,
// and a splice stays behind to copy bytes between the other end and the carrier.

// attachSocket gives a carried conn a socket of its own.
func (c *Conn) attachSocket(l *Loop) error {
	ends, err := socketPair()
	if err != nil {
		return fmt.Errorf("engine: socket for a carried conn: %w", err)
	}
	x := l.carriedOf(c)
	x.c = l.newConn(int(c.fd), 0)
	x.c.flags |= c.flags & flagEOF
	c.fd = int32(ends[0])
	carried, socket := newSplice()
	outer := l.current
	l.admit(x.c, carried.open)
	l.current = outer
	l.openSocket(ends[1], socket.open)
	if !l.engine.table.put(ends[0], c) {
		c.fail(ErrFileLimit)
		return ErrFileLimit
	}
	if c.flags&flagFinSent != 0 {
		sysShutdown(ends[0])
	}
	c.touch()
	return nil
}

// A spliceEnd is one end of a splice between a carried conn and a socket.
type spliceEnd struct {
	transport.SpliceEnd
	c     *Conn
	other *spliceEnd
}

func newSplice() (a, b *spliceEnd) {
	a, b = new(spliceEnd), new(spliceEnd)
	a.other, b.other = b, a
	transport.Splice(&a.SpliceEnd, &b.SpliceEnd)
	return a, b
}

func (e *spliceEnd) open(c *Conn) Handler {
	e.c, e.Conn = c, c
	e.Framed = c.isCarried() // a queued response is complete, even if the socket fails afterwards
	return e
}

// EOF reads the state of the opposite direction from the conns, which preserve it across a binary upgrade.
func (e *spliceEnd) EOF() {
	e.other.SawEOF = e.other.c.flags&flagEOF != 0 || e.c.flags&flagFinSent != 0
	e.SpliceEnd.EOF()
}

// peerClosed handles a write to a socket whose peer has closed it. The peer may have responded first, for example to a
// request whose body it did not want, so the socket must still be read.
func (e *spliceEnd) peerClosed(l *Loop) {
	e.c.stopWriting(l)
	e.other.c.Resume()
	if e.c.flags&flagEOF != 0 {
		e.EOF()
	}
}

// Joined returns the conn to which the handler h is spliced, or nil if h is another kind of handler.
func Joined(h Handler) *Conn {
	if e, ok := h.(*spliceEnd); ok {
		return e.other.c
	}
	return nil
}

// ContinueJoined is [Loop.Continue] for two spliced conns.
func (l *Loop) ContinueJoined(a, b *Kept) {
	x, y := newSplice()
	l.Continue(a, nil, x.open)
	l.Continue(b, nil, y.open)
}
