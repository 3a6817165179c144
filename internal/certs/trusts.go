package certs

import (
	"bytes"
	"crypto/x509"
	"slices"
)

// Trusts reports whether a chain that a TLS handshake has verified, leaf first, still leads to a CA that s trusts. It
// does not check the validity dates again.
func (s *Store) Trusts(chain []*x509.Certificate) bool {
	trusted := s.Trusted()
	if slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return slices.ContainsFunc(trusted, c.Equal) }) {
		return true
	}
	// The CA certificate may have been reissued with the same key, or the chain may end at a CA of another store that
	// one of this store has issued.
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool {
		return slices.ContainsFunc(trusted, func(root *x509.Certificate) bool {
			return bytes.Equal(root.RawSubject, c.RawIssuer) && c.CheckSignatureFrom(root) == nil
		})
	})
}
