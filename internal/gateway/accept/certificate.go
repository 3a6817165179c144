package accept

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/trust"
)

// CertificateOn returns the verified certificate of the client at the other end of t, with those
// of its authorities up to a trusted one; nil without. That of a proxy or member which speaks for its
// clients belongs to none of them.
func CertificateOn(t front.Client) []*x509.Certificate {
	switch t := t.(type) {
	case *engine.TLS:
		return verifiedChain(t.ConnectionState())
	case proxyClient: // TLS goes through the load balancer
		return CertificateOn(t.accepted)
	case forwarded:
		return t.chain
	case paired:
		return t.chain
	case stream:
		return CertificateOn(t.under())
	}
	return nil
}

func verifiedChain(s tls.ConnectionState) []*x509.Certificate {
	if len(s.VerifiedChains) == 0 || trust.IsMember(s.VerifiedChains[0]) {
		return nil
	}
	return s.VerifiedChains[0]
}

// Trusts reports false if the peer of t has shown a certificate whose authority is not in the truststore any more. Whoever
// speaks for a client has judged that client's certificate itself.
func (ls *Listeners) Trusts(t front.Client) bool {
	authorities := ls.Stores.Authorities.Load()
	if !ls.verifiesClients || authorities == nil {
		return true
	}
	for {
		switch wrapper := t.(type) {
		case proxyClient:
			t = wrapper.accepted
		case forwarded:
			t = wrapper.accepted
		case stream:
			t = wrapper.under()
		default:
			chain := CertificateOn(t)
			return chain == nil || authorities.Trusts(chain)
		}
	}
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
