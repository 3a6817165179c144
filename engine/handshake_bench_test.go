//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"io"
	"testing"
)

// BenchmarkResumedHandshake counts the allocations of both sides; those of the client are crypto/tls's alone.
func BenchmarkResumedHandshake(b *testing.B) {
	cert, pool := selfSignedOnce()
	e := start(b, Options{Loops: 1})
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{TicketKeys: TicketKeys(pattern(32))})
	ln := listen(b, e, h.Open(tlsEcho))
	config := &tls.Config{RootCAs: pool, ServerName: "localhost", ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	echo := make([]byte, 1)
	b.ReportAllocs()
	for b.Loop() {
		c := tls.Client(dial(b, ln.Addr()), config)
		_, _ = c.Write(echo)
		if _, err := io.ReadFull(c, echo); err != nil {
			b.Fatal(err)
		}
		c.Close()
	}
}
