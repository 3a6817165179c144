package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
)

// Attribute types, by their number below 2.5.4.
const (
	attributeCommonName   = 3
	attributeSerialNumber = 5
	attributeUnit         = 11
)

// FormatDN formats the subject or issuer of a parsed certificate, with the attributes in the order of [pkix.Name.String].
// Unlike that method, it omits no attribute.
//
// These texts are metric labels, so they must not change with the Go release.
func FormatDN(name pkix.Name) string {
	var rest pkix.RDNSequence // the attributes that the fields of name lack
	for _, a := range name.Names {
		isRepeated := attributeNumber(a) == attributeCommonName && a.Value != name.CommonName ||
			attributeNumber(a) == attributeSerialNumber && a.Value != name.SerialNumber
		if isRepeated || !isNamedText(a) {
			rest = append(rest, pkix.RelativeDistinguishedNameSET{a})
		}
	}
	return formatRDNSequence(append(rest, name.ToRDNSequence()...))
}

// subjectOf returns the attributes of c's subject in their original order and grouping, or nil if it is malformed.
func subjectOf(c *x509.Certificate) (subject pkix.RDNSequence) {
	// Only the grouping comes from package asn1, which decodes every value of a type unknown to it as nil.
	type rawSET []asn1.RawValue
	var sets []rawSET
	if _, err := asn1.Unmarshal(c.RawSubject, &sets); err != nil {
		return nil
	}
	attributes := c.Subject.Names
	for _, set := range sets {
		subject, attributes = append(subject, attributes[:len(set)]), attributes[len(set):]
	}
	return subject
}

// formatRDNSequence formats a name, in reverse order as RFC 4514 requires. These texts are user names, so they must not
// change with the Go release, and different values must give different texts.
func formatRDNSequence(name pkix.RDNSequence) string {
	var sets []string
	for _, set := range slices.Backward(name) {
		var attributes []string
		for _, a := range set {
			attributes = append(attributes, formatAttribute(a))
		}
		sets = append(sets, strings.Join(attributes, "+"))
	}
	return strings.Join(sets, ",")
}

// formatAttribute writes a value in hexadecimal (RFC 4514 §2.4) if its attribute has no short name, as emailAddress and
// DC, or if Go does not decode it as text, as a UniversalString.
func formatAttribute(a pkix.AttributeTypeAndValue) string {
	if isNamedText(a) {
		return pkix.RDNSequence{{a}}.String()
	}
	der, err := asn1.Marshal(a.Value)
	if err != nil {
		der = asn1.NullBytes // package x509 decodes NULL as nil, which has no encoding
	}
	return fmt.Sprintf("%s=#%x", a.Type, der)
}

// isNamedText reports whether a is a CN, SERIALNUMBER, C, L, ST, STREET, O, OU or POSTALCODE whose value is text.
func isNamedText(a pkix.AttributeTypeAndValue) bool {
	_, isText := a.Value.(string)
	return isText && slices.Contains([]int{3, 5, 6, 7, 8, 9, 10, 11, 17}, attributeNumber(a))
}

// attributeNumber returns the number of a's type below 2.5.4, or -1 for any other type.
func attributeNumber(a pkix.AttributeTypeAndValue) int {
	if len(a.Type) != 4 || !a.Type[:3].Equal(asn1.ObjectIdentifier{2, 5, 4}) {
		return -1
	}
	return a.Type[3]
}
