package client

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// resumes connects to server under a host name, and reports whether the TLS session was resumed.
func resumes(t *testing.T, d *dialer, server *httptest.Server, host string) bool {
	t.Helper()
	raw, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c, err := encrypt(t.Context(), raw, d.tlsConfig(), host)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = io.WriteString(c, "GET / HTTP/1.0\r\n\r\n")
	_, _ = io.ReadAll(c) // the ticket comes before the response
	return c.(*tls.Conn).ConnectionState().DidResume
}

func failHandshake(t *testing.T, d *dialer, host string) {
	t.Helper()
	near, far := net.Pipe()
	go func() {
		_, _ = far.Read(make([]byte, 1<<16))
		far.Close()
	}()
	if _, err := encrypt(t.Context(), near, d.tlsConfig(), host); err == nil {
		t.Fatal("the handshake with a dead member succeeded")
	}
}

func TestSessionResumption(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	verify := func([][]byte, [][]*x509.Certificate) error { return nil }
	for name, tt := range map[string]struct {
		config   *tls.Config
		failures int
		host     string
		want     bool
	}{
		"same host":             {&tls.Config{RootCAs: roots}, 0, "example.com", true},
		"another member":        {&tls.Config{RootCAs: roots}, 0, "127.0.0.1", true},
		"after a dead member":   {&tls.Config{RootCAs: roots}, 1, "example.com", true},
		"after many failures":   {&tls.Config{RootCAs: roots}, maxSessionFailures, "example.com", false},
		"disabled":              {&tls.Config{RootCAs: roots, SessionTicketsDisabled: true}, 0, "example.com", false},
		"verification callback": {&tls.Config{RootCAs: roots, VerifyPeerCertificate: verify}, 0, "example.com", false},
	} {
		d := &dialer{o: Options{TLS: tt.config}}
		resumes(t, d, server, "example.com")
		for range tt.failures {
			failHandshake(t, d, "example.com")
		}
		if got := resumes(t, d, server, tt.host); got != tt.want {
			t.Errorf("%s: resumed is %v, want %v", name, got, tt.want)
		}
	}
}
