package auth

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"
	"time"
)

// A Certificate is the login module of type kz:certificate. The client has shown in its TLS
// handshake that it has the key of a certificate that is trusted; this module reads who that is.
type Certificate struct {
	User  Name // names the user; a certificate with none or several such names is nobody's
	Roles Name // are his roles; "" gives him none
	// Issuer is the common name of the trusted authority that must vouch for the certificate;
	// "" takes those of all. Authorities below it may have any name, and are not compared.
	Issuer string
}

// A Name says which names of a certificate are meant.
type Name string

// The names.
const (
	CommonName         Name = "common-name"
	Subject            Name = "subject" // all of it, as RFC 4514 writes it
	OrganizationalUnit Name = "organizational-unit"
	DNSName            Name = "dns-name"
	EmailAddress       Name = "email"
	URI                Name = "uri"
)

// Login implements [Login].
func (m *Certificate) Login(_ context.Context, c *Credentials) ([]string, error) {
	if len(c.Chain) == 0 {
		return nil, NoCertificate
	}
	if m.Issuer != "" && c.Chain[len(c.Chain)-1].Subject.CommonName != m.Issuer {
		return nil, WrongAuthority
	}
	leaf := c.Chain[0]
	user := m.User.of(leaf)
	if len(user) != 1 {
		return nil, NoCertificateName
	}
	if time.Now().After(leaf.NotAfter) { // the handshake may be long ago
		return nil, CertificateExpired
	}
	c.endBy(leaf.NotAfter)
	return append(user, m.Roles.of(leaf)...), nil
}

// of lists such names of c.
func (n Name) of(c *x509.Certificate) (names []string) {
	switch n {
	case CommonName:
		return attributes(c, 3)
	case OrganizationalUnit:
		return attributes(c, 11)
	case Subject:
		return []string{formatRDNSequence(subject(c))}
	case DNSName:
		return slices.Clone(c.DNSNames)
	case EmailAddress:
		return slices.Clone(c.EmailAddresses)
	case URI:
		for _, u := range c.URIs {
			names = append(names, u.String())
		}
	}
	return names
}

// subject is what c says its holder is. [x509.Certificate.Subject] has one common name only.
func subject(c *x509.Certificate) (s pkix.RDNSequence) {
	_, _ = asn1.Unmarshal(c.RawSubject, &s) // the parser of certificates has read it before
	return s
}

// attributes lists the values of an attribute of the subject, by its number below 2.5.4.
func attributes(c *x509.Certificate, number int) (values []string) {
	for _, set := range subject(c) {
		for _, a := range set {
			if v, ok := a.Value.(string); ok && a.Type.Equal(asn1.ObjectIdentifier{2, 5, 4, number}) {
				values = append(values, v)
			}
		}
	}
	return values
}
