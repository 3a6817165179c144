//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
)

// A discardRecorder is a [Lingerer] that collects what it is told of.
type discardRecorder struct {
	lingerer
	got *string
}

func (h discardRecorder) Discarded(p []byte) bool {
	*h.got += "[" + string(p) + "]"
	return true
}

// A closing stream tells data from a close_notify by what the record says, whatever its size.
func TestClosingTLSReportsOnlyData(t *testing.T) {
	cert, pool := selfSigned(t)
	tls13 := &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: pool, ServerName: "localhost"}
	tls12 := func(suite uint16) *tls.Config {
		config := tls13.Clone()
		config.MaxVersion, config.CipherSuites = tls.VersionTLS12, []uint16{suite}
		return config
	}
	gcm, cbc := tls12(tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256), tls12(tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA)
	type sender func(wire net.Conn, client *tls.Conn, peer records)
	closeNotify := func(_ net.Conn, c *tls.Conn, _ records) { c.CloseWrite() }
	twoBytes := func(_ net.Conn, c *tls.Conn, _ records) { c.Write([]byte("hi")) }
	padded := func(zeros int) sender {
		return func(wire net.Conn, _ *tls.Conn, peer records) {
			wire.Write(peer.padded(new(key), recordAlert, []byte{alertWarning, byte(alertCloseNotify)}, zeros))
		}
	}
	garbage := func(wire net.Conn, _ *tls.Conn, _ records) {
		io.WriteString(wire, "\x17\x03\x03\x00\x13nineteen bytes long")
	}
	for _, tt := range []struct {
		name     string
		config   *tls.Config
		send     sender
		bytewise bool
		want     string
	}{
		{"close_notify", tls13, closeNotify, false, ""},
		{"padded close_notify", tls13, padded(16_000), false, ""},
		{"padded close_notify in pieces", tls13, padded(10), true, ""},
		{"two bytes", tls13, twoBytes, false, "[hi]"},
		{"two bytes in pieces", tls13, twoBytes, true, "[hi]"},
		{"garbage", tls13, garbage, false, "[]"},
		{"TLS 1.2 close_notify", gcm, closeNotify, false, ""},
		{"TLS 1.2 two bytes", gcm, twoBytes, false, "[hi]"},
		{"CBC close_notify in pieces", cbc, closeNotify, true, ""},
		{"CBC two bytes", cbc, twoBytes, false, "[hi]"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got string
			e, peers, closed := start(t, Options{Loops: 1}), make(chan records, 1), make(chan string, 1)
			ln := listen(t, e, NewHandshaker(tt.config, HandshakeOptions{}).Open(func(c *TLS) Handler {
				end := func(c *TLS, _ []byte) {
					var peer records
					if c.ours() {
						peer = c.mirror()
					}
					peers <- peer
					c.Close()
				}
				return discardRecorder{lingerer{&tlsFuncs{c: c, data: end, closed: func(error) { closed <- got }}, 0}, &got}
			}))
			tcp := dial(t, ln.Addr())
			wire := &cutter{Conn: tcp, t: t, e: e}
			client := tls.Client(wire, tt.config)
			client.Write([]byte("request"))
			if _, err := io.ReadAll(client); err != nil {
				t.Fatal(err)
			}
			wire.one = tt.bytewise
			tt.send(wire, client, receive(t, "the keys", peers))
			tcp.CloseWrite()
			if got := receive(t, "Closed", closed); got != tt.want {
				t.Errorf("the handler was told of %q, want %q", got, tt.want)
			}
		})
	}
}
