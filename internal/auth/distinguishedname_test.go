package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"
)

// Configurations grant roles to these texts, so they must not change.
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

var (
	oidCN    = asn1.ObjectIdentifier{2, 5, 4, 3}
	oidO     = asn1.ObjectIdentifier{2, 5, 4, 10}
	oidTitle = asn1.ObjectIdentifier{2, 5, 4, 12}
)

// universalString encodes ASCII text as a UniversalString, which Go does not decode.
func universalString(text string) asn1.RawValue {
	v := asn1.RawValue{Tag: 28}
	for _, c := range []byte(text) {
		v.Bytes = append(v.Bytes, 0, 0, 0, c)
	}
	return v
}

// chainWithSubject returns a chain whose leaf has these attributes, each in an RDN of its own.
func chainWithSubject(t *testing.T, attributes ...pkix.AttributeTypeAndValue) []*x509.Certificate {
	t.Helper()
	return chainOf(t, "ca", x509.Certificate{Subject: pkix.Name{ExtraNames: attributes}})
}

func TestDifferentSubjectsHaveDifferentNames(t *testing.T) {
	const visibleString = 26
	values := []any{
		"alice", "bob", "<nil>", "5", "true", "[1]", "#0500", 5, true, []byte{1}, asn1.NullRawValue,
		universalString("carol"), universalString("dave"), []int{1}, []int{2},
		asn1.RawValue{Tag: visibleString, Bytes: []byte("erin")}, asn1.RawValue{Tag: asn1.TagGeneralString, Bytes: []byte("frank")},
		asn1.RawValue{Class: asn1.ClassContextSpecific, Bytes: []byte("grace")},
	}
	users, labels := make(map[string]bool), make(map[string]bool)
	for _, id := range []asn1.ObjectIdentifier{oidCN, oidO, oidTitle} {
		for _, value := range values {
			chain := chainWithSubject(t, pkix.AttributeTypeAndValue{Type: id, Value: value}, pkix.AttributeTypeAndValue{Type: oidCN, Value: "app"})
			names, err := (&Certificate{User: Subject}).Login(t.Context(), &Credentials{Chain: chain})
			if err != nil {
				t.Fatalf("%v=%v: %v", id, value, err)
			}
			user, label := names[0], FormatDN(chain[0].Subject)
			if users[user] {
				t.Errorf("%v=%v: another subject is the user %s too", id, value, user)
			}
			if labels[label] {
				t.Errorf("%v=%v: FormatDN gives %s for another subject too", id, value, label)
			}
			users[user], labels[label] = true, true
		}
	}
}

func TestUsersOfUnusualSubjects(t *testing.T) {
	type subject = []pkix.AttributeTypeAndValue
	for name, c := range map[string]struct {
		user    Name
		subject subject
		want    string // "" for a refusal
	}{
		"UniversalString":                     {Subject, subject{{Type: oidCN, Value: universalString("a")}}, "2.5.4.3=#1c0400000061"},
		"BMPString":                           {Subject, subject{{Type: oidCN, Value: asn1.RawValue{Tag: asn1.TagBMPString, Bytes: []byte{0, 'a'}}}}, "CN=a"},
		"empty subject":                       {Subject, nil, ""},
		"empty common name":                   {CommonName, subject{{Type: oidCN, Value: ""}}, ""},
		"UniversalString as the common name":  {CommonName, subject{{Type: oidCN, Value: universalString("a")}}, ""},
		"UniversalString as a second one":     {CommonName, subject{{Type: oidCN, Value: "a"}, {Type: oidCN, Value: universalString("b")}}, ""},
		"UniversalString as the organization": {CommonName, subject{{Type: oidO, Value: universalString("b")}, {Type: oidCN, Value: "a"}}, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := (&Certificate{User: c.user}).Login(t.Context(), &Credentials{Chain: chainWithSubject(t, c.subject...)})
			if c.want == "" && err != NoCertificateName || c.want != "" && (len(got) != 1 || got[0] != c.want) {
				t.Errorf("got %q, %v, want %q", got, err, c.want)
			}
		})
	}
}
