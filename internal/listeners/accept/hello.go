package accept

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"

	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/trust"
)

// awaitsCertificate returns the test for handshakes whose certificate a starting member may still get from another member, or
// nil without ACME. host stands in for a missing SNI. They wait on the loop, where they take none of the slots in which other
// handshakes compute.
func awaitsCertificate(stores *trust.Stores, host string) func(received []byte) bool {
	if stores.ACME == nil {
		return nil
	}
	return func(received []byte) bool {
		if !stores.IsFetching() {
			return false
		}
		hello, isPartial := peekHello(received)
		if hello == nil {
			return isPartial
		}
		return !slices.Contains(hello.SupportedProtos, acme.Protocol) && stores.Keys.Fault(cmp.Or(hello.ServerName, host)) != nil
	}
}

// peekHello parses the ClientHello at the start of received. It returns nil if that is malformed or partial.
func peekHello(received []byte) (hello *tls.ClientHelloInfo, isPartial bool) {
	config := &tls.Config{GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		hello = h
		return nil, errors.ErrUnsupported // ends the handshake before it computes anything
	}}
	err := tls.Server(replayConn{received: bytes.NewReader(received)}, config).Handshake()
	return hello, errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// A replayConn reads bytes that have already been received, and discards what is written. It has no other methods that work.
type replayConn struct {
	net.Conn
	received io.Reader
}

// Read implements [net.Conn].
func (c replayConn) Read(p []byte) (int, error) { return c.received.Read(p) }

// Write implements [net.Conn].
func (replayConn) Write(p []byte) (int, error) { return len(p), nil }
