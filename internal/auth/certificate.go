package auth

import (
	"context"
	"crypto/x509"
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
	if len(user) != 1 || user[0] == "" {
		return nil, NoCertificateName
	}
	if time.Now().After(leaf.NotAfter) { // the handshake may be long ago
		return nil, CertificateExpired
	}
	c.endBy(leaf.NotAfter)
	return slices.DeleteFunc(append(user, m.Roles.of(leaf)...), func(name string) bool { return name == "" }), nil
}

// of lists such names of c. A value that is not text is listed as "".
func (n Name) of(c *x509.Certificate) (names []string) {
	switch n {
	case CommonName:
		return attributes(c, attributeCommonName)
	case OrganizationalUnit:
		return attributes(c, attributeUnit)
	case Subject:
		return []string{formatRDNSequence(subjectOf(c))}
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

// attributes lists the values of an attribute of the subject, by its number below 2.5.4.
func attributes(c *x509.Certificate, number int) (values []string) {
	for _, a := range c.Subject.Names {
		if attributeNumber(a) == number {
			text, _ := a.Value.(string)
			values = append(values, text)
		}
	}
	return values
}
