package accept

import (
	"crypto/x509"

	"github.com/kzfast/kzfast/engine"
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
