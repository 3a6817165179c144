package certs

import (
	"crypto/x509"
	"encoding/asn1"
	"net"
	"slices"
	"strings"
)

// These are the first bytes of the DER of an iPAddress that is IPv4-mapped, such as ::ffff:10.0.0.1, less the last byte
// of the prefix: as a subject alternative name, and as the range of a name constraint.
const (
	mappedName  = "\x87\x10\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\xff"
	mappedRange = "\x87\x20\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\xff"
)

// maskMapped turns IPv4-mapped addresses into ordinary IPv6 addresses.
var maskMapped = strings.NewReplacer(mappedName+"\xff", mappedName+"\xfe", mappedRange+"\xff", mappedRange+"\xfe").Replace

// ParseChain is [x509.ParseCertificates] for certificates that may come from a [Store], such as a verified chain. Go
// rejects some of those.
func ParseChain(der []byte) (chain []*x509.Certificate, err error) {
	for len(der) > 0 {
		var element asn1.RawValue
		if der, err = asn1.Unmarshal(der, &element); err != nil {
			return nil, err
		}
		cert, err := parseCertificate(element.FullBytes)
		if err != nil {
			return nil, err
		}
		chain = append(chain, cert)
	}
	return chain, nil
}

// parseCertificate is [x509.ParseCertificate], but also accepts IPv4-mapped addresses in names and name constraints. Go
// rejects them, while browsers and OpenSSL do not, so stores that are in use have them.
func parseCertificate(der []byte) (*x509.Certificate, error) {
	cert, err := x509.ParseCertificate(der)
	if err == nil {
		return cert, nil
	}
	masked := []byte(maskMapped(string(der)))
	if cert, err = x509.ParseCertificate(masked); err != nil {
		return nil, err
	}
	copy(masked, der) // the raw bytes, extensions, addresses and ranges of cert are slices of masked

	// A mapped range matches only mapped names, which Go rejects in every peer. Left in the list, it would hide the wider
	// ranges around it from Go's binary search. A list of permitted ranges must not become empty, which permits all.
	cert.ExcludedIPRanges = withoutMapped(cert.ExcludedIPRanges)
	if permitted := withoutMapped(cert.PermittedIPRanges); len(permitted) > 0 {
		cert.PermittedIPRanges = permitted
	}
	return cert, nil
}

// withoutMapped returns the ranges that do not lie within ::ffff:0:0/96.
func withoutMapped(ranges []*net.IPNet) []*net.IPNet {
	return slices.DeleteFunc(slices.Clone(ranges), func(r *net.IPNet) bool {
		return len(r.IP) == net.IPv6len && r.IP.Mask(r.Mask).To4() != nil
	})
}
