package broadcast

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/udp"
)

func (c *connector) keep(k *KeptService, p session.Passage) {
	if !c.up {
		return // it is dialled again
	}
	far, ok := c.ch.Keep(p)
	if ok {
		b := c.s.o.Bounds
		k.Connection = &KeptConnection{c.backEnd().URI, far, c.said.keep(), b.End, b.Length, c.splitter.rest}
	}
}

// resume goes on with the connection, unless it leads to what is no back end any more.
func (c *connector) resume(k *KeptService, p session.Passage) {
	defer func() {
		if !c.up { // what it says until it is connected again is missing
			c.s.index.markDown()
		}
	}()
	conn := k.Connection
	if conn == nil {
		return
	}
	i := c.indexFor(conn.BackEnd, Bounds{conn.End, conn.Length})
	if i < 0 {
		return
	}
	w := c.worker()
	c.begin(w)
	if c.ch = session.RestoreBackendConn(w, conn.Far, c.backEnds[i].WebSocket, session.DialInfo{Path: c.backEnds[i].Path}, c, p); c.ch == nil {
		return
	}
	c.up, c.known = true, i+1
	c.said.resume(conn.Said)
	c.splitter.rest = conn.Rest
	c.lease.Restore(conn.BackEnd, c.ch.RemoteAddr())
}

// indexFor returns the index of the back end with which a connection to uri can continue, or -1. A raw connection cannot
// if its messages had other bounds: nobody knows where the next one begins.
func (c *connector) indexFor(uri string, bounds Bounds) int {
	return slices.IndexFunc(c.backEnds, func(b BackEnd) bool {
		return b.URI == uri && (b.WebSocket != nil || c.s.o.Bounds == bounds)
	})
}

// hold has no socket opened, closed or read until goOn is called.
func (l *listener) hold() (goOn func()) {
	l.opening.Lock()
	if l.socket == nil {
		return l.opening.Unlock
	}
	read := l.socket.Hold()
	return func() {
		read()
		l.opening.Unlock()
	}
}

func (l *listener) keep(k *KeptService, _ session.Passage) {
	if l.socket != nil {
		k.Sockets = append(k.Sockets, KeptSocket{l.uri, l.s.o.Interface, l.socket.FD(), l.socket.Keep()})
	}
}

func (l *listener) resume(k *KeptService, _ session.Passage) {
	i := slices.IndexFunc(k.Sockets, func(s KeptSocket) bool { return s.BackEnd == l.uri && s.Interface == l.s.o.Interface })
	if i < 0 {
		return
	}
	kept := k.Sockets[i]
	k.Sockets = slices.Delete(k.Sockets, i, i+1)
	socket, err := udp.Inherit(kept.FD)
	if err != nil {
		return // it is opened anew
	}
	var group netip.Addr
	if addrs := l.addrs(); len(addrs) > 0 {
		group = addrs[0].Addr()
	}
	socket.Restore(kept.Membership, group, l.s.o.Interface)
	socket.AllowSubstitute() // as any other reload does
	l.socket = socket
}

func (s *KeptSocket) close() {
	if c, err := udp.Inherit(s.FD); err == nil {
		c.Close()
	}
}
