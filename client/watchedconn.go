package client

import (
	"crypto/tls"
	"net"
)

// A watchedConn lies below TLS and reports arriving bytes. TLS itself shows nothing until a record of up to 16 kB is whole,
// which on a slow link takes longer than a connection may be silent.
type watchedConn struct {
	net.Conn
	heard func() // nil during the handshake; belongs to the goroutine that reads
}

// Read implements [net.Conn].
func (w *watchedConn) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	if n > 0 && w.heard != nil {
		w.heard()
	}
	return n, err
}

// watchBelowTLS has heard called for the bytes that arrive below each layer of TLS in c. An HTTPS proxy adds a second layer.
func watchBelowTLS(c net.Conn, heard func()) {
	if secure, ok := c.(*tls.Conn); ok {
		if w, ok := secure.NetConn().(*watchedConn); ok {
			w.heard = heard
			watchBelowTLS(w.Conn, heard)
		}
	}
}
