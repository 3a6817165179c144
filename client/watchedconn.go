package client

import (
	"crypto/tls"
	"net"
)

// A watchedConn is the connection below TLS, and reports arriving bytes. TLS itself returns nothing until a record of
// up to 16 kB is complete, which on a slow link can exceed the keepalive timeout.
type watchedConn struct {
	net.Conn
	onRead func() // called when bytes arrive; nil during the handshake; owned by the reading goroutine
}

// Read implements [net.Conn].
func (w *watchedConn) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	if n > 0 && w.onRead != nil {
		w.onRead()
	}
	return n, err
}

// watchBelowTLS arranges for heard to be called when bytes arrive below any layer of TLS in c. An HTTPS proxy adds a
// second layer.
func watchBelowTLS(c net.Conn, heard func()) {
	if secure, ok := c.(*tls.Conn); ok {
		if w, ok := secure.NetConn().(*watchedConn); ok {
			w.onRead = heard
			watchBelowTLS(w.Conn, heard)
		}
	}
}
