//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"testing"
)

// A tlsCarrier sends what its conn writes through a TLS connection, as a reverse tunnel does.
type tlsCarrier struct {
	carrier
	outer *TLS
}

func (k *tlsCarrier) Take(p []byte) (int, bool) {
	k.outer.Send(p)
	return len(p), true
}

// Both layers encrypt on one loop, and neither may overwrite the ciphertext of the other.
func TestTLSInsideTLS(t *testing.T) {
	cert, pool := selfSigned(t)
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	ln := listen(t, start(t, Options{Loops: 1}), h.Open(func(outer *TLS) Handler {
		k := &tlsCarrier{outer: outer}
		k.x = outer.Loop().Carry(k)
		k.x.Accept(k.Addr(), h.Open(func(inner *TLS) Handler { return &tlsFuncs{c: inner, data: (*TLS).Send} }))
		return &tlsFuncs{c: outer, data: func(_ *TLS, p []byte) { k.x.Receive(p) }}
	}))
	config := &tls.Config{RootCAs: pool, ServerName: "localhost"}
	client := tls.Client(tls.Client(dial(t, ln.Addr()), config), config)
	for _, size := range []int{10, 16_000, 16_000, 60_000} {
		roundTrip(t, client, pattern(size))
	}
}
