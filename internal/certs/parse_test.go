package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func openMapped(t *testing.T, file string) *Store {
	t.Helper()
	return open(t, Options{File: "testdata/mapped/" + file, Password: "changeit"})
}

func checkOwnSignature(t *testing.T, c *x509.Certificate) {
	t.Helper()
	if err := c.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature); err != nil {
		t.Errorf("the signed bytes have changed: %v", err)
	}
}

func TestKeystoreWithMappedAddress(t *testing.T) {
	for _, file := range []string{"keystore.pem", "keystore.jks", "keystore.p12", "keystore-rc2.p12", "keystore-plain.p12"} {
		t.Run(file, func(t *testing.T) {
			served := openMapped(t, file).Certificates()
			if len(served) != 1 {
				t.Fatalf("the store serves %d certificates, want 1", len(served))
			}
			if got, want := Names(served[0].Leaf), []string{"example.test", "10.0.0.1"}; !slices.Equal(got, want) {
				t.Errorf("got the names %q, want %q", got, want)
			}
			checkOwnSignature(t, served[0].Leaf)
		})
	}
}

func TestTruststoreWithMappedConstraint(t *testing.T) {
	for _, file := range []string{"trust.pem", "trust.jks", "trust.p12", "trust-rc2.p12"} {
		t.Run(file, func(t *testing.T) {
			trusted := openMapped(t, file).Trusted()
			if len(trusted) != 1 || !slices.Equal(trusted[0].ExcludedDNSDomains, []string{"forbidden.example"}) {
				t.Fatalf("got %d certificates, want the CA with its constraints", len(trusted))
			}
			checkOwnSignature(t, trusted[0])
		})
	}
}

// Each store has new salts, so the loop reaches all of RC2's table.
func TestPKCS12Ciphers(t *testing.T) {
	ca := openMapped(t, "trust.pem").Trusted()
	for name, encoder := range map[string]*pkcs12.Encoder{"RC2": pkcs12.LegacyRC2, "3DES": pkcs12.LegacyDES, "AES": pkcs12.Modern} {
		for _, password := range []string{"", "x", "pässwört", strings.Repeat("long", 20)} {
			for range 10 {
				data := testkit.Must(encoder.WithIterations(2).EncodeTrustStore(ca, password))
				if c, err := read(data, nil, password); err != nil || !slices.EqualFunc(c.trusted, ca, (*x509.Certificate).Equal) {
					t.Fatalf("%s with the password %q: got %d certificates, %v; want the CA", name, password, len(c.trusted), err)
				}
			}
		}
	}
}

func TestPKCS12ErrorNamesTheCause(t *testing.T) {
	for file, want := range map[string]string{"mapped/negative.p12": "negative serial number", "lone.p12": "not marked as trusted"} {
		if _, err := Open(Options{File: "testdata/" + file, Password: "changeit"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", file, err, want)
		}
	}
}

// The results are OpenSSL's, for which an IPv4-mapped range constrains only IPv4-mapped names.
func TestConstraintsBesideMappedRange(t *testing.T) {
	const mapped = "::ffff:0:0/96"
	for _, c := range []struct {
		permitted, excluded, address string
		valid                        bool
	}{
		{"", mapped, "10.0.0.1", true},
		{"", mapped, "2001:db8::1", true},
		{"", mapped + " 10.0.0.0/8", "10.0.0.1", false},
		{"", mapped + " ::/0", "2001:db8::1", false},
		{"", "::ffff:0:0/0", "2001:db8::1", false},
		{mapped, "", "10.0.0.1", false},
		{mapped, "", "2001:db8::1", false},
		{mapped + " ::/0", "", "2001:db8::1", true},
	} {
		key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
		issue := func(template, issuer *x509.Certificate) (*x509.Certificate, error) {
			template.NotAfter = time.Now().Add(time.Hour)
			return parseCertificate(testkit.Must(x509.CreateCertificate(rand.Reader, template, issuer, key.Public(), key)))
		}
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: "CA"}, IsCA: true, BasicConstraintsValid: true,
			ExtraExtensions: []pkix.Extension{ipConstraints(c.permitted, c.excluded)},
		}
		ca, err := issue(template, template)
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		roots := x509.NewCertPool()
		roots.AddCert(ca)
		leaf := testkit.Must(issue(&x509.Certificate{IPAddresses: []net.IP{net.ParseIP(c.address)}}, ca))
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots}); (err == nil) != c.valid {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// ipConstraints returns the name constraints for two lists of prefixes (RFC 5280 §4.2.1.10).
func ipConstraints(permitted, excluded string) pkix.Extension {
	element := func(tag byte, content []byte) []byte { return append([]byte{tag, byte(len(content))}, content...) }
	var lists []byte
	for i, prefixes := range []string{permitted, excluded} {
		var subtrees []byte
		for text := range strings.FieldsSeq(prefixes) {
			p := netip.MustParsePrefix(text)
			ipRange := append(p.Addr().AsSlice(), net.CIDRMask(p.Bits(), p.Addr().BitLen())...)
			subtrees = append(subtrees, element(0x30, element(0x87, ipRange))...)
		}
		if subtrees != nil {
			lists = append(lists, element(0xa0+byte(i), subtrees)...)
		}
	}
	return pkix.Extension{Id: []int{2, 5, 29, 30}, Critical: true, Value: element(0x30, lists)}
}
