package trust

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Other members are trusted by the certificate that this one has now.
func TestMembersAreTrustedByChangedCertificate(t *testing.T) {
	t.Parallel()
	first, second := testkit.NewIdentity("first"), testkit.NewIdentity("second")
	file := filepath.Join(t.TempDir(), "keys.pem")
	put := func(id *testkit.Identity) {
		if err := os.WriteFile(file, id.PEM, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	put(first)
	s := &Stores{Keys: testkit.Must(certs.Open(certs.Options{File: file}))}
	defer s.Keys.Close()
	trusts := func(id *testkit.Identity) bool {
		_, err := testkit.Must(x509.ParseCertificate(id.Cert.Certificate[0])).Verify(x509.VerifyOptions{Roots: s.MemberRoots()})
		return err == nil
	}
	if known := s.MemberRoots(); !trusts(first) || trusts(second) || s.MemberRoots() != known {
		t.Error("not the first alone is trusted, or the pool is made for each connection")
	}
	put(second)
	testkit.Eventually(t, "the second is trusted", func() bool { return trusts(second) })
	if trusts(first) {
		t.Error("the first is still trusted")
	}
}

// Browsers are relayed to members whose certificates come from a public authority. A truststore,
// for a login server for example, does not end that.
func TestMembersAreTrustedAsByClients(t *testing.T) {
	back, own := testkit.NewIdentity("back"), testkit.NewIdentity("own")
	open := func(id *testkit.Identity) *certs.Store {
		file := filepath.Join(t.TempDir(), "store.pem")
		if err := os.WriteFile(file, id.PEM, 0o600); err != nil {
			t.Fatal(err)
		}
		s := testkit.Must(certs.Open(certs.Options{File: file}))
		t.Cleanup(s.Close)
		return s
	}
	s := &Stores{Keys: open(own)}
	s.Authorities.Store(open(back))
	want := testkit.Must(x509.SystemCertPool())
	want.AppendCertsFromPEM(back.PEM)
	want.AppendCertsFromPEM(own.PEM)
	if !s.MemberRoots().Equal(want) {
		t.Error("not trusted are the system's authorities, the truststore and the own certificate")
	}
}
