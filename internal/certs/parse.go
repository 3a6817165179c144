package certs

import (
	"bytes"
	"crypto/x509"
)

// The DER of a subject alternative name begins with mappedName if it is an IPv4-mapped address, such as ::ffff:10.0.0.1.
// placeholderName is the same for an ordinary IPv6 address.
const (
	mappedName      = "\x87\x10\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\xff\xff"
	placeholderName = "\x87\x10\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\xff\xfe"
)

// parseCertificate is [x509.ParseCertificate], but also accepts IPv4-mapped addresses among the names. Go rejects them,
// while browsers and OpenSSL do not, so keystores that are in use have them.
func parseCertificate(der []byte) (*x509.Certificate, error) {
	cert, err := x509.ParseCertificate(der)
	if err == nil || !bytes.Contains(der, []byte(mappedName)) {
		return cert, err
	}
	masked := bytes.ReplaceAll(der, []byte(mappedName), []byte(placeholderName))
	cert, err = x509.ParseCertificate(masked)
	copy(masked, der) // the raw bytes, extensions and addresses of cert are slices of masked
	return cert, err
}
