package certs

import (
	"bytes"
	"crypto/x509"
	"slices"
)

// Trusts reports whether a chain that a TLS handshake has verified, the leaf first, still leads to an authority of s. It
// does not look at the dates again.
func (s *Store) Trusts(chain []*x509.Certificate) bool {
	trusted := s.Trusted()
	if slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return slices.ContainsFunc(trusted, c.Equal) }) {
		return true
	}
	// The authority may have been issued anew with the same key.
	last := chain[max(len(chain)-2, 0)]
	return slices.ContainsFunc(trusted, func(root *x509.Certificate) bool {
		return bytes.Equal(root.RawSubject, last.RawIssuer) && last.CheckSignatureFrom(root) == nil
	})
}
