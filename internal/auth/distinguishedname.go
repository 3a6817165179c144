package auth

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"
)

// FormatDN formats the subject or issuer of a parsed certificate.
//
// These texts are user names and metric labels, so they must not change with the Go release. Unlike package pkix, it
// writes the value of an attribute without a short name, such as emailAddress or DC, in hexadecimal (RFC 4514 §2.4).
func FormatDN(name pkix.Name) string {
	name.Names = encodeUnnamed(name.Names)
	return name.String()
}

// formatRDNSequence is [FormatDN] for a name with all its attributes in their original order, reversed as RFC 4514 requires.
func formatRDNSequence(name pkix.RDNSequence) string {
	encoded := make(pkix.RDNSequence, len(name))
	for i, set := range name {
		encoded[i] = encodeUnnamed(set)
	}
	return encoded.String()
}

// encodeUnnamed returns a copy in which attributes without a short name hold DER, which pkix prints in hexadecimal.
func encodeUnnamed(attributes []pkix.AttributeTypeAndValue) []pkix.AttributeTypeAndValue {
	attributes = slices.Clone(attributes)
	for i, a := range attributes {
		if hasShortName(a.Type) {
			continue
		}
		if der, err := asn1.Marshal(a.Value); err == nil {
			attributes[i].Value = asn1.RawValue{FullBytes: der}
		}
	}
	return attributes
}

// hasShortName reports whether the attribute is CN, SERIALNUMBER, C, L, ST, STREET, O, OU or POSTALCODE.
func hasShortName(id asn1.ObjectIdentifier) bool {
	return len(id) == 4 && id[:3].Equal(asn1.ObjectIdentifier{2, 5, 4}) && slices.Contains([]int{3, 5, 6, 7, 8, 9, 10, 11, 17}, id[3])
}
