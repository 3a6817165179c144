package accept

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"slices"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/trust"
)

// CertificateOn returns the verified certificate of the client at the other end of t, with those
// of its authorities up to a trusted one; nil without. That of a proxy or member which speaks for its
// clients belongs to none of them.
func CertificateOn(t front.Client) []*x509.Certificate { return unlessMember(peerOf(t).Chain) }

// peerOf returns the zero value for a client that has an address and no connection.
func peerOf(c front.Client) transport.Peer {
	if t, ok := c.(session.Transport); ok {
		return t.Peer()
	}
	return transport.Peer{}
}

func unlessMember(chain []*x509.Certificate) []*x509.Certificate {
	if len(chain) == 0 || trust.IsMember(chain) {
		return nil
	}
	return chain
}

// Trusts reports false if the peer of t has shown a certificate whose authority is not in the truststore any more. Whoever
// speaks for a client has judged that client's certificate itself.
func (ls *Listeners) Trusts(t front.Client) bool {
	authorities := ls.Stores.Authorities.Load()
	if !ls.verifiesClients || authorities == nil {
		return true
	}
	chain := unlessMember(peerOf(t).TLSChain)
	return chain == nil || authorities.Trusts(chain)
}

// VerifiesClients reports whether any socket asks for client certificates. ls may be nil.
func (ls *Listeners) VerifiesClients() bool { return ls != nil && ls.verifiesClients }

// AbortUntrusted resets the TLS connections of l for which [Listeners.Trusts] is false. It runs on l, in slices.
func (ls *Listeners) AbortUntrusted(l *engine.Loop) {
	l.WalkConns(func(c *engine.Conn, _ engine.Handler) {
		if t := c.TLS(); t != nil && c.Accepted() && !c.Closing() && !ls.Trusts(t) {
			c.Abort()
		}
	}, func() {})
}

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
