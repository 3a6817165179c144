package trust

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A relay shows an accept what that asks for: members of a release without this one's certificates, and backends, see the
// key store's as before. While the key of a cluster is changed, members have several.
func TestWhatRelaysShow(t *testing.T) {
	t.Parallel()
	own := testkit.NewIdentity("own")
	first, second := make([]byte, 32), []byte("another key of the same cluster.")
	for name, c := range map[string]struct {
		here, there [][]byte // keys of the cluster; nil there: an older release
		member      bool
		refused     bool
	}{
		"one key":           {here: [][]byte{first}, there: [][]byte{first}, member: true},
		"a key is added":    {here: [][]byte{first}, there: [][]byte{second, first}, member: true},
		"a key was added":   {here: [][]byte{second, first}, there: [][]byte{first}, member: true},
		"an older release":  {here: [][]byte{first}},
		"no key":            {},
		"another cluster's": {here: [][]byte{first}, there: [][]byte{second}, refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			trusted := x509.NewCertPool()
			trusted.AppendCertsFromPEM(own.PEM)
			accept := &tls.Config{Certificates: []tls.Certificate{own.Cert}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: trusted}
			NewMembership(c.there).ConfigureServer(accept)
			relay := &tls.Config{RootCAs: trusted, ServerName: "own", GetClientCertificate: func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
				if err := r.SupportsCertificate(&own.Cert); err == nil {
					return &own.Cert, nil
				}
				return new(tls.Certificate), nil
			}}
			NewMembership(c.here).ConfigureClient(relay)
			a, b := net.Pipe()
			defer a.Close()
			defer b.Close()
			go tls.Client(b, relay).Read(make([]byte, 1)) // it hears what follows the handshake
			s := tls.Server(a, accept)
			if err := s.Handshake(); (err != nil) != c.refused {
				t.Fatal(err)
			}
			if !c.refused && IsMember(s.ConnectionState().VerifiedChains[0]) != c.member {
				t.Errorf("shown is %s", s.ConnectionState().PeerCertificates[0].Subject)
			}
		})
	}
}
