package broadcast

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/udp"
)

func (c *connector) keep(k *KeptService, p session.Passage) {
	if !c.up {
		return // the new process dials again
	}
	backendConn, ok := c.ch.Snapshot(p)
	if ok {
		b := c.s.o.Bounds
		k.Connection = &KeptConnection{c.backend().URI, backendConn, c.assembly.keep(), b.End, b.Length, c.splitter.rest}
	}
}

// resume restores the backend connection from a snapshot, unless its backend is no longer configured.
func (c *connector) resume(k *KeptService, p session.Passage) {
	defer func() {
		if !c.up { // messages sent before the reconnect are lost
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
	if c.ch = session.RestoreBackendConn(w, conn.Far, c.backends[i].WebSocket, session.DialInfo{Path: c.backends[i].Path}, c, p); c.ch == nil {
		return
	}
	c.up, c.loggedBackend = true, i+1
	c.assembly.resume(conn.Said)
	c.splitter.rest = conn.Rest
	c.lease.Restore(conn.BackEnd, c.ch.RemoteAddr())
}

// indexFor returns the index of the backend that can take over a connection to uri, or -1. A raw connection cannot be
// taken over if the Bounds have changed, since the start of its next message would be unknown.
func (c *connector) indexFor(uri string, bounds Bounds) int {
	return slices.IndexFunc(c.backends, func(b BackEnd) bool {
		return b.URI == uri && (b.WebSocket != nil || c.s.o.Bounds == bounds)
	})
}

// hold prevents the listener from opening, closing or reading its socket until release is called.
func (l *listener) hold() (release func()) {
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
		k.Sockets = append(k.Sockets, KeptSocket{l.uri, l.s.o.Interface, l.socket.FD(), l.socket.Snapshot()})
	}
}

func (l *listener) resume(k *KeptService, _ session.Passage) {
	i := slices.IndexFunc(k.Sockets, func(s KeptSocket) bool { return s.BackEnd == l.uri && s.Interface == l.s.o.Interface })
	if i < 0 {
		return
	}
	saved := k.Sockets[i]
	k.Sockets = slices.Delete(k.Sockets, i, i+1)
	socket, err := udp.Inherit(saved.FD)
	if err != nil {
		return // the listener opens a new socket
	}
	var group netip.Addr
	if addrs := l.addrs(); len(addrs) > 0 {
		group = addrs[0].Addr()
	}
	socket.Restore(saved.Membership, group, l.s.o.Interface)
	socket.AllowSubstitute() // like a reload, an upgrade may replace a removed interface
	l.socket = socket
}

func (s *KeptSocket) close() {
	if c, err := udp.Inherit(s.FD); err == nil {
		c.Close()
	}
}
