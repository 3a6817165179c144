package auth

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"
)

// The expected texts are those of release 1.8.0.
func TestDistinguishedNamesAreStable(t *testing.T) {
	sequence := pkix.RDNSequence{
		{{Type: asn1.ObjectIdentifier{0, 9, 2342, 19200300, 100, 1, 25}, Value: "com"}},
		{{Type: asn1.ObjectIdentifier{2, 5, 4, 10}, Value: "Example, Inc."}},
		{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: "app"}, {Type: asn1.ObjectIdentifier{2, 5, 4, 12}, Value: "é"}},
		{{Type: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}, Value: "a@b"}},
	}
	const domain, title, email = "0.9.2342.19200300.100.1.25=#1303636f6d", "2.5.4.12=#0c02c3a9", "1.2.840.113549.1.9.1=#0c03614062"
	var name pkix.Name
	name.FillFromRDNSequence(&sequence)
	if got, want := formatRDNSequence(sequence), email+",CN=app+"+title+`,O=Example\, Inc.,`+domain; got != want {
		t.Errorf("formatRDNSequence() = %s, want %s", got, want)
	}
	if got, want := FormatDN(name), `CN=app,O=Example\, Inc.,`+email+","+title+","+domain; got != want {
		t.Errorf("FormatDN() = %s, want %s", got, want)
	}
	if sequence[0][0].Value != "com" || name.Names[0].Value != "com" {
		t.Error("formatting has changed the certificate's name")
	}
}
