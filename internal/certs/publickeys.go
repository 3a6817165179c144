package certs

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// PublicKeys returns the public keys in the PEM text of a file, with those of its certificates, whatever their dates. It
// leaves out a CA that has issued another certificate in the file, so a chain gives only the key of its leaf. A text
// without PEM gives no keys and no error.
func PublicKeys(file string, text []byte) (keys []crypto.PublicKey, err error) {
	list, err := blocks(text)
	if p, ok := errors.AsType[*partError](err); ok {
		return nil, fmt.Errorf("%s%s: %w", file, p.at, err)
	}
	var certificates []*x509.Certificate
	for _, b := range list {
		var key crypto.PublicKey
		switch {
		case b.kind == "PUBLIC KEY":
			key, err = x509.ParsePKIXPublicKey(b.der)
		case b.kind == "RSA PUBLIC KEY":
			key, err = x509.ParsePKCS1PublicKey(b.der)
		case b.kind == "CERTIFICATE":
			var c *x509.Certificate
			c, err = parseCertificate(b.der)
			certificates = append(certificates, c)
		case strings.HasSuffix(b.kind, "PARAMETERS"):
		case strings.HasSuffix(b.kind, "PRIVATE KEY"):
			return nil, fmt.Errorf("%s%s: this is a private key, which only the issuer should have; write its public key with 'openssl pkey -pubout -in FILE'", file, b.at)
		default:
			return nil, fmt.Errorf("%s%s: a %s is neither a public key nor a certificate; remove it", file, b.at, b.kind)
		}
		if err != nil {
			return nil, fmt.Errorf("%s%s: the %s that begins here cannot be read: %w; copy it again", file, b.at, b.kind, err)
		}
		if key != nil {
			keys = append(keys, key)
		}
	}
	for _, c := range certificates {
		isIssuerOf := func(other *x509.Certificate) bool {
			return !bytes.Equal(other.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo) && c.CheckSignature(other.SignatureAlgorithm, other.RawTBSCertificate, other.Signature) == nil
		}
		if !slices.ContainsFunc(certificates, isIssuerOf) {
			keys = append(keys, c.PublicKey)
		}
	}
	return keys, nil
}
