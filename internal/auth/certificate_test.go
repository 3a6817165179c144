package auth

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net/netip"
	"net/url"
	"slices"
	"testing"
	"time"
)

// chainOf is a certificate for from, and the trusted authority of that common name that signed it.
func chainOf(t *testing.T, issuer string, from x509.Certificate) []*x509.Certificate {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	from.SerialNumber = big.NewInt(1)
	if from.NotAfter.IsZero() {
		from.NotAfter = time.Now().Add(time.Hour)
	}
	der, err := x509.CreateCertificate(rand.Reader, &from, named(issuer), public, private)
	if err != nil {
		t.Fatal(err)
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return []*x509.Certificate{c, named(issuer)}
}

func named(commonName string) *x509.Certificate {
	return &x509.Certificate{Subject: pkix.Name{CommonName: commonName}}
}

func TestCertificate(t *testing.T) {
	spiffe, other := &url.URL{Scheme: "spiffe", Host: "example.org", Path: "/web"}, &url.URL{Scheme: "spiffe", Host: "example.org", Path: "/admin"}
	joe := x509.Certificate{
		Subject:  pkix.Name{CommonName: "joe", OrganizationalUnit: []string{"traders", "staff"}, Organization: []string{"Example, Inc."}},
		DNSNames: []string{"joe.example.com"}, EmailAddresses: []string{"joe@example.com"}, URIs: []*url.URL{spiffe},
	}
	two := x509.Certificate{
		Subject: pkix.Name{ExtraNames: []pkix.AttributeTypeAndValue{
			{Type: []int{2, 5, 4, 3}, Value: "admin"}, {Type: []int{2, 5, 4, 3}, Value: "joe"},
		}}, URIs: []*url.URL{spiffe, other},
	}
	old := joe
	old.NotAfter = time.Now().Add(-time.Minute)
	for _, c := range []struct {
		name   string
		module Certificate
		chain  []*x509.Certificate
		want   []string // nil is refused
	}{
		{"common name", Certificate{User: CommonName}, chainOf(t, "ca", joe), []string{"joe"}},
		{"units as roles", Certificate{User: CommonName, Roles: OrganizationalUnit}, chainOf(t, "ca", joe), []string{"joe", "staff", "traders"}},
		{"subject", Certificate{User: Subject}, chainOf(t, "ca", joe), []string{`CN=joe,OU=staff+OU=traders,O=Example\, Inc.`}},
		{"host", Certificate{User: DNSName}, chainOf(t, "ca", joe), []string{"joe.example.com"}},
		{"address", Certificate{User: EmailAddress}, chainOf(t, "ca", joe), []string{"joe@example.com"}},
		{"SPIFFE", Certificate{User: URI, Roles: URI}, chainOf(t, "ca", joe), []string{"spiffe://example.org/web", "spiffe://example.org/web"}},
		{"two common names", Certificate{User: CommonName}, chainOf(t, "ca", two), nil},
		{"two URIs", Certificate{User: URI}, chainOf(t, "ca", two), nil},
		{"no such name", Certificate{User: DNSName}, chainOf(t, "ca", two), nil},
		{"issuer", Certificate{User: CommonName, Issuer: "ca"}, chainOf(t, "ca", joe), []string{"joe"}},
		{"issuer of the issuer", Certificate{User: CommonName, Issuer: "root"}, append(chainOf(t, "ca", joe), named("root")), []string{"joe"}},
		{"another's authority that has the issuer's name", Certificate{User: CommonName, Issuer: "ca"}, append(chainOf(t, "ca", joe), named("another's")), nil},
		{"other issuer", Certificate{User: CommonName, Issuer: "ca"}, chainOf(t, "public ca", joe), nil},
		{"expired meanwhile", Certificate{User: CommonName}, chainOf(t, "ca", old), nil},
		{"no certificate", Certificate{User: CommonName}, nil, nil},
	} {
		credentials := &Credentials{Chain: c.chain}
		got, err := c.module.Login(t.Context(), credentials)
		if !slices.Equal(got, c.want) || (err == nil) != (c.want != nil) {
			t.Errorf("%s: got %q, %v, want %q", c.name, got, err, c.want)
		}
		if err == nil && !credentials.Expires.Equal(c.chain[0].NotAfter) {
			t.Errorf("%s: expires %v", c.name, credentials.Expires)
		}
	}
}

// An everybody is a module that admits whoever asks it.
type everybody struct{}

func (everybody) Login(_ context.Context, c *Credentials) ([]string, error) {
	return []string{c.Name}, nil
}

func TestCertificateInChain(t *testing.T) {
	machine := chainOf(t, "ca", x509.Certificate{Subject: pkix.Name{CommonName: "machine", OrganizationalUnit: []string{"machines"}}})
	bad := chainOf(t, "ca", x509.Certificate{Subject: pkix.Name{CommonName: "machine\r\nadmin"}})
	byCertificate := &Certificate{User: CommonName, Roles: OrganizationalUnit}
	users := demoUsers(t)
	either := []Module{{Sufficient, byCertificate}, {Required, users}}
	both := []Module{{Required, byCertificate}, {Required, users}}
	for _, c := range []struct {
		name    string
		scheme  Scheme
		modules []Module
		chain   []*x509.Certificate
		pair    string // of name and password; "" sends nothing
		role    string
		want    Status
		who     string
	}{
		{"certificate instead of password", Basic, either, machine, "", "", OK, "machine"},
		{"password instead of certificate", Basic, either, nil, "joe:welcome", "", OK, "joe"},
		{"neither", Basic, either, nil, "", "", Challenge, ""},
		{"another's name beside a certificate", Basic, either, machine, "admin:guess", "", OK, "machine"},
		{"another's name as a role", Basic, either, machine, "admin:guess", "ADMINISTRATOR", Forbidden, ""},
		{"role of the certificate", Basic, either, machine, "", "machines", OK, "machine"},
		{"its name is no role", Basic, either, machine, "", "machine", Forbidden, ""},
		{"password asked for after a certificate", Basic, both, machine, "", "", Challenge, ""},
		{"both", Basic, both, machine, "joe:welcome", "", OK, "joe"},
		{"roles of both", Basic, both, machine, "joe:welcome", "machines", OK, "joe"},
		{"password alone", Basic, both, nil, "joe:welcome", "", Challenge, ""},
		{"certificate alone", Silent, both[:1], machine, "", "", OK, "machine"},
		{"certificate alone, password sent", Silent, both[:1], machine, "joe:welcome", "", OK, "machine"},
		{"no certificate", Silent, both[:1], nil, "", "", Forbidden, ""},
		{"password where none is asked for", Silent, both[:1], nil, "joe:welcome", "", Forbidden, ""},
		{"control characters", Silent, both[:1], bad, "", "", Forbidden, ""},
		{"empty name", Silent, both[:1], chainOf(t, "ca", x509.Certificate{Subject: pkix.Name{ExtraNames: []pkix.AttributeTypeAndValue{{Type: []int{2, 5, 4, 3}, Value: ""}}}}), "", "", Forbidden, ""},
		{"no subject", Silent, []Module{{Required, &Certificate{User: Subject}}}, chainOf(t, "ca", x509.Certificate{DNSNames: []string{"machine"}}), "", "", Forbidden, ""},
		{"blanks that others trim", Silent, both[:1], chainOf(t, "ca", x509.Certificate{Subject: pkix.Name{CommonName: " admin"}}), "", "", Forbidden, ""},
		{"nothing to ask a module about", Basic, []Module{{Required, everybody{}}}, machine, "", "", Challenge, ""},
	} {
		r := &Realm{Scheme: c.scheme, Modules: c.modules}
		var authorization []byte
		if c.pair != "" {
			authorization = basicHeader(c.pair)
		}
		var roles []string
		if c.role != "" {
			roles = []string{c.role}
		}
		if got := r.Check(t.Context(), Client{Chain: c.chain}, authorization, roles); got.Status != c.want || got.Principal != c.who {
			t.Errorf("%s: got %+v, want %d %q", c.name, got, c.want, c.who)
		}
	}
}

// A certificate is no way to guess passwords without a limit, and guesses keep nobody out who
// has one.
func TestGuessingWithCertificate(t *testing.T) {
	machine := chainOf(t, "ca", x509.Certificate{Subject: pkix.Name{CommonName: "machine"}})
	r := &Realm{
		Modules:  []Module{{Sufficient, demoUsers(t)}, {Sufficient, &Certificate{User: CommonName}}},
		Failures: &Failures{OfUser: 2},
	}
	from := netip.MustParseAddr("192.0.2.1")
	for range 4 {
		if got := r.Check(t.Context(), Client{from, machine}, basicHeader("joe:guess"), nil); got.Principal != "machine" {
			t.Errorf("with a certificate: %+v", got)
		}
	}
	if got := r.Check(t.Context(), Client{from, machine}, basicHeader("joe:welcome"), nil); got.Principal != "machine" {
		t.Errorf("the password was checked after two guesses: %+v", got)
	}
	if got := r.Check(t.Context(), Client{Addr: from}, basicHeader("joe:welcome"), nil); got.Status != Limited {
		t.Errorf("without a certificate: %+v", got)
	}
}
