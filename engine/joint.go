//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"fmt"

	"github.com/kzfast/kzfast/internal/splice"
)

// A carried conn cannot leave the loop of its carrier. Where it has to, for Move or Detach, it gets one of a pair of
// sockets, and a joint stays behind that carries the bytes to and fro.

// plug gives a carried conn a socket.
func (c *Conn) plug(l *Loop) error {
	ends, err := SocketPair()
	if err != nil {
		return fmt.Errorf("engine: socket for a carried conn: %w", err)
	}
	x := l.carriedOf(c)
	x.c = l.newConn(int(c.fd), 0)
	x.c.flags |= c.flags & flagEOF
	c.fd = int32(ends[0])
	carried, socket := newJoint()
	outer := l.current
	l.admit(x.c, carried.open)
	l.admit(l.newConn(ends[1], 0), socket.open)
	l.current = outer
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

// A joint is one end of a splice between a carried conn and a socket.
type joint struct {
	splice.End
	c     *Conn
	other *joint
}

func newJoint() (a, b *joint) {
	a, b = new(joint), new(joint)
	a.other, b.other = b, a
	splice.Join(&a.End, &b.End)
	return a, b
}

func (j *joint) open(c *Conn) Handler {
	j.c, j.Conn = c, c
	j.Framed = c.isCarried() // a response that it has queued is complete, even if the socket fails afterwards
	return j
}

// EOF takes the state of the opposite direction from the conns, which keep it across a reload.
func (j *joint) EOF() {
	j.other.SawEOF = j.other.c.flags&flagEOF != 0 || j.c.flags&flagFinSent != 0
	j.End.EOF()
}

// unheard is for a socket whose peer has closed it. That may have answered before, as to a request whose content it did
// not want, and the answer is still to be read.
func (j *joint) unheard(l *Loop) {
	j.c.stopWriting(l)
	if j.other.c.Resume(); j.c.flags&flagEOF != 0 {
		j.EOF()
	}
}

// Joined returns the conn to which the handler h passes everything on; nil for other handlers.
func Joined(h Handler) *Conn {
	if j, ok := h.(*joint); ok {
		return j.other.c
	}
	return nil
}

// ContinueJoined is [Loop.Continue] for two such conns.
func (l *Loop) ContinueJoined(a, b *Kept) {
	x, y := newJoint()
	l.Continue(a, nil, x.open)
	l.Continue(b, nil, y.open)
}
