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
