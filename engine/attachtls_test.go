//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A connection goes from its loop to a goroutine and back as often as it likes, with
// what the client sent early, under the keys of its one handshake.
func TestTLSDetachAndAttach(t *testing.T) {
	cert, pool := selfSigned(t)
	for name, version := range tlsVersions {
		t.Run(name, func(t *testing.T) {
			e := start(t, Options{Loops: 2})
			lent := make(chan *readAhead, 1)
			open := func(c *TLS) Handler {
				return &tlsFuncs{c: c, data: func(c *TLS, p []byte) {
					rest, ok := bytes.CutPrefix(bytes.Clone(p), []byte("lend"))
					if !ok {
						c.Write(p)
						return
					}
					nc, err := c.Detach()
					if err != nil {
						t.Errorf("detach: %v", err)
					}
					lent <- &readAhead{nc, io.MultiReader(bytes.NewReader(rest), nc)}
				}}
			}
			h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}, MaxVersion: version}, HandshakeOptions{})
			wire := dial(t, listen(t, e, h.Open(open)).Addr())
			client := tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost"})
			for range 3 {
				roundTrip(t, client, []byte("on a loop"))
				// Both records may be there when the conn leaves its loop.
				for _, s := range []string{"lend", "request"} {
					if _, err := io.WriteString(client, s); err != nil {
						t.Fatal(err)
					}
				}
				nc := receive(t, "detached conn", lent)
				wantRead(t, nc, []byte("request"))
				if _, err := io.WriteString(nc, "answer"); err != nil {
					t.Fatal(err)
				}
				wantRead(t, client, []byte("answer"))
				if err := e.AttachTLS(nc.Conn, []byte("rest"), open); err != nil {
					t.Fatal(err)
				}
				wantRead(t, client, []byte("rest"))
			}
			client.Close()
			testkit.Eventually(t, "all conns have ended", func() bool { return e.held() == 0 })
		})
	}
}

func TestAttachTLSRefusesOthers(t *testing.T) {
	e := start(t, Options{Loops: 1})
	a, b := net.Pipe()
	defer b.Close()
	if err := e.AttachTLS(a, nil, nil); err == nil {
		t.Error("a pipe was attached")
	}
}
