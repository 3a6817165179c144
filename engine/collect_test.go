//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
)

// A client that collects tickets has our record layer, and resumes.
func TestTLSClientCollectsTickets(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	server := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	ln := listen(t, e, server.Open(tlsEcho))
	shaken := make(chan Shaken, 1)
	config := &tls.Config{RootCAs: pool, ServerName: "localhost", ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	client := NewHandshaker(config, HandshakeOptions{Client: true, Ended: func(s Shaken) { shaken <- s }})
	for _, resumes := range []bool{false, true, true} {
		answers := make(chan string, 1)
		onLoop(t, e.Loop(0), func() {
			e.Loop(0).Dial(ln.Addr(), patience, client.Open(func(c *TLS) Handler {
				c.Write([]byte("hello"))
				return &tlsFuncs{c: c, data: func(c *TLS, p []byte) {
					if _, ok := c.Keep(); !ok || c.lib != nil {
						t.Error("crypto/tls is still there after the first data")
					}
					answers <- string(p)
				}}
			}))
		})
		if s := receive(t, "handshake", shaken); s.Err != nil || s.Resumed != resumes {
			t.Fatalf("handshake: %+v, want resumed %v", s, resumes)
		}
		if got := receive(t, "answer", answers); got != "hello" {
			t.Errorf("got %q", got)
		}
	}
}

// The new process knows a client by its certificate too.
func TestTLSKeepsClientCertificate(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: pool}, HandshakeOptions{})
	ln := listen(t, e, h.Open(func(c *TLS) Handler {
		return &tlsFuncs{c: c, data: func(c *TLS, p []byte) {
			k, ok := c.Keep()
			if !ok {
				t.Error("cannot be kept")
			}
			chain, err := x509.ParseCertificates(k.TLS.Chain)
			if err != nil {
				t.Error(err)
			}
			c.Write([]byte(k.TLS.open(chain).ConnectionState().VerifiedChains[0][0].DNSNames[0]))
		}}
	}))
	client := tls.Client(dial(t, ln.Addr()), &tls.Config{RootCAs: pool, ServerName: "localhost", Certificates: []tls.Certificate{cert}})
	client.Write([]byte("who am I?"))
	wantRead(t, client, []byte("localhost"))
}
