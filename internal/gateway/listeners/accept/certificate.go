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
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// CertificateOn returns the verified certificate chain of the client of t, from its own certificate to a trusted
// authority, or nil if it has none. The certificate of a proxy or member that forwards a client does not count as that
// client's.
func CertificateOn(t front.Client) []*x509.Certificate { return unlessMember(peerOf(t).Chain) }

// peerOf returns the peer of c's connection, or the zero value if c has only an address.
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

// Trusts reports whether the certificates that came with t are from the current client CAs of r: that of its TLS
// handshake, and that of a client which a member relays. If r is nil, is retired or asks for no certificate, any client
// CA of the gateway will do for the first, and the second is not checked.
func (ls *Listeners) Trusts(r *session.Route, t front.Client) bool {
	if !ls.VerifiesClients() {
		return true
	}
	peer := peerOf(t)
	chain := unlessMember(peer.TLSChain)
	if file, asks := ls.caFileOf[r]; asks {
		trusts := func(chain []*x509.Certificate) bool { return chain == nil || ls.clientCAs[file].Trusts(chain) }
		return trusts(chain) && (peer.Source != transport.Member || trusts(unlessMember(peer.Chain)))
	}
	for _, s := range ls.clientCAs {
		if chain == nil || s.Trusts(chain) {
			return true
		}
	}
	return false
}

// VerifiesClients reports whether any socket asks for client certificates. ls may be nil.
func (ls *Listeners) VerifiesClients() bool { return ls != nil && len(ls.clientCAs) > 0 }

// clientCAs returns those of all stores, by file, that the accepts on k verify their clients against.
func (k *socket) clientCAs(all map[string]*certs.Store) (stores []*certs.Store) {
	for _, file := range k.caFiles {
		stores = append(stores, all[file])
	}
	return stores
}

// AbortUntrusted resets the TLS connections of l for which [Listeners.Trusts] is false. It must be called on l, and
// works in batches.
func (ls *Listeners) AbortUntrusted(l *engine.Loop) {
	l.WalkConns(func(c *engine.Conn, _ engine.Handler) {
		if t := c.TLS(); t != nil && c.Accepted() && !c.Closing() && !ls.Trusts(nil, t) {
			c.Abort()
		}
	}, func() {})
}

// awaitsCertificate returns a function that reports whether a TLS handshake should be deferred, because a starting
// member may still fetch the certificate from another member. It returns nil without ACME. host is used if the
// ClientHello has no SNI. Deferred handshakes wait on the loop, so they occupy none of the slots for running
// handshakes.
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

// A replayConn reads bytes that have already been received, and discards writes. Its other methods must not be called.
type replayConn struct {
	net.Conn
	received io.Reader
}

// Read implements [net.Conn].
func (c replayConn) Read(p []byte) (int, error) { return c.received.Read(p) }

// Write implements [net.Conn].
func (replayConn) Write(p []byte) (int, error) { return len(p), nil }
