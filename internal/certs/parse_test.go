package certs

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// certificateWithMappedAddress returns a self-signed certificate for example.test, ::ffff:10.0.0.1 and ::1.
func certificateWithMappedAddress(t *testing.T) (der []byte, key ed25519.PrivateKey) {
	t.Helper()
	const dnsName, ipAddress = 2, 7 // RFC 5280 §4.2.1.6
	names, err := asn1.Marshal([]asn1.RawValue{
		{Class: asn1.ClassContextSpecific, Tag: dnsName, Bytes: []byte("example.test")},
		{Class: asn1.ClassContextSpecific, Tag: ipAddress, Bytes: net.ParseIP("::ffff:10.0.0.1")},
		{Class: asn1.ClassContextSpecific, Tag: ipAddress, Bytes: net.IPv6loopback},
	})
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "example.test"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 17}, Value: names}},
	}
	key = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	if der, err = x509.CreateCertificate(rand.Reader, template, template, key.Public(), key); err != nil {
		t.Fatal(err)
	}
	return der, key
}

func TestKeystoreWithMappedAddress(t *testing.T) {
	der, key := certificateWithMappedAddress(t)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "keystore.pem")
	put(t, file, slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}),
	))
	served := open(t, Options{File: file}).Certificates()
	if len(served) != 1 || !bytes.Equal(served[0].Certificate[0], der) {
		t.Fatalf("the store serves %d certificates, want the one in the file, unchanged", len(served))
	}
	leaf := served[0].Leaf
	if got, want := Names(leaf), []string{"example.test", "10.0.0.1", "::1"}; !slices.Equal(got, want) {
		t.Errorf("names %q, want %q", got, want)
	}
	if err := leaf.CheckSignature(leaf.SignatureAlgorithm, leaf.RawTBSCertificate, leaf.Signature); err != nil {
		t.Errorf("the signed bytes have changed: %v", err)
	}
}
