//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"iter"

	"golang.org/x/sys/unix"
)

// Inheritable are conns whose sockets stay open over execve, by loop.
type Inheritable [][]*Conn

// MakeInheritable clears close-on-exec for the present conns while the loops serve on, which spares the pause of an
// upgrade a system call for each. No other program may be started until undo has returned.
func (e *Engine) MakeInheritable() (conns Inheritable, undo func()) {
	conns = make(Inheritable, len(e.loop))
	e.walkSockets(func(l *Loop, c *Conn) {
		if _, err := unix.FcntlInt(uintptr(c.fd), unix.F_SETFD, 0); err == nil {
			conns[l.index] = append(conns[l.index], c)
		}
	})
	return conns, func() { e.walkSockets(func(_ *Loop, c *Conn) { unix.CloseOnExec(int(c.fd)) }) }
}

// walkSockets calls fn on its loop for each conn that has a socket, and waits for that.
func (e *Engine) walkSockets(fn func(*Loop, *Conn)) {
	done := make(chan struct{}, len(e.loop))
	for _, l := range e.loop {
		visit := func(c *Conn, _ Handler) {
			if c.hasSocket() {
				fn(l, c)
			}
		}
		l.Post(func() { l.WalkConns(visit, func() { done <- struct{}{} }) })
	}
	for range e.loop {
		select {
		case <-done:
		case <-e.stopped:
		}
	}
}

func (c *Conn) hasSocket() bool { return c.fd >= 0 && c.flags&flagDead == 0 }

// FDs yields the descriptors of the conns that are still open. The loops must be frozen.
func (conns Inheritable) FDs() iter.Seq[int] {
	return func(yield func(int) bool) {
		for _, list := range conns {
			for _, c := range list {
				if c.hasSocket() && !yield(int(c.fd)) {
					return
				}
			}
		}
	}
}
