package backends

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

func TestResumedSessionIsCheckedAgainstThePins(t *testing.T) {
	t.Parallel()
	id, backend := testkit.NewIdentity("other.example"), testkit.Must(conf.ParseURI("https://backend.example/"))
	right := outage.Fingerprint(testkit.Must(x509.ParseCertificate(id.Cert.Certificate[0])))
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		l := testkit.Must(tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{id.Cert}, MaxVersion: version}))
		defer l.Close()
		go greetAll(l)
		sessions := tls.NewLRUClientSessionCache(0)
		connect := func(u conf.URI, fingerprint string) (resumed bool, err error) {
			config := &tls.Config{ServerName: u.Host, ClientSessionCache: sessions, RootCAs: x509.NewCertPool()}
			pin(config, &conf.Service{Connects: []conf.URI{backend}, ConnectOptions: conf.ConnectOptions{Fingerprints: []string{fingerprint}}}, u)
			c, err := tls.Dial("tcp", l.Addr().String(), config)
			if err != nil {
				return false, err
			}
			defer c.Close()
			_, err = io.ReadAll(c) // and with it the ticket
			return c.ConnectionState().DidResume, err
		}
		for _, want := range []bool{false, true} {
			if resumed, err := connect(backend, right); err != nil || resumed != want {
				t.Fatalf("version %x: resumed %v, %v, want %v", version, resumed, err, want)
			}
		}
		if _, err := connect(backend, "another"); !errors.Is(err, outage.NotPinnedError(right)) {
			t.Errorf("version %x: a session whose certificate is not pinned any more: %v", version, err)
		}
		if _, err := connect(testkit.Must(conf.ParseURI("https://elsewhere.example/")), right); err == nil {
			t.Errorf("version %x: the pin also holds for a server that is no backend", version)
		}
	}
}

func greetAll(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		io.WriteString(c, "x")
		c.Close()
	}
}
