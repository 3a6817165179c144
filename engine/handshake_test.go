//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Clients that begin a handshake and then say nothing hold up no other.
func TestTLSHalfOpenHandshakes(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{Max: 2, Timeout: time.Hour})
	ln := listen(t, e, h.Open(tlsEcho))
	config := &tls.Config{RootCAs: pool, ServerName: "localhost"}
	var hello firstFlight
	_ = tls.Client(&hello, config).Handshake()
	for range 20 {
		wire := dial(t, ln.Addr())
		if _, err := wire.Write(hello.sent); err != nil {
			t.Fatal(err)
		}
		wantRead(t, wire, []byte{22}) // the server has answered
	}
	roundTrip(t, tls.Client(dial(t, ln.Addr()), config), []byte("hello"))
}

// A firstFlight records what a client sends before it needs an answer.
type firstFlight struct {
	net.Conn
	sent []byte
}

func (f *firstFlight) Write(p []byte) (int, error) {
	f.sent = append(f.sent, p...)
	return len(p), nil
}

func (f *firstFlight) Read([]byte) (int, error) { return 0, io.EOF }
func (f *firstFlight) Close() error             { return nil }

// A panic during a handshake ends that conn alone.
func TestTLSHandshakePanics(t *testing.T) {
	e := start(t, Options{Loops: 1})
	failed := make(chan error, 1)
	config := &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { panic("hostile") }}
	h := NewHandshaker(config, HandshakeOptions{Ended: func(s Shaken) { failed <- s.Err }})
	ln := listen(t, e, h.Open(func(*TLS) Handler { return nil }))
	if err := tls.Client(dial(t, ln.Addr()), &tls.Config{ServerName: "localhost"}).Handshake(); err == nil {
		t.Error("the handshake succeeded")
	}
	if err := receive(t, "failure", failed); !errors.As(err, new(*PanicError)) {
		t.Errorf("got %v", err)
	}
	testkit.Eventually(t, "the panic is counted", func() bool { return e.Stats().Panics == 1 })
}

// A conn that is closed during its handshake does not begin any more.
func TestTLSClosedDuringHandshake(t *testing.T) {
	e := start(t, Options{Loops: 1})
	begun := make(chan bool, 1)
	open := NewHandshaker(new(tls.Config), HandshakeOptions{}).Open(func(*TLS) Handler { begun <- true; return nil })
	ln := listen(t, e, func(c *Conn) Handler {
		h := open(c)
		c.Close()
		h.(*TLS).shaken(nil, records{suite: 1}) // as if it had just ended
		return h
	})
	if _, err := dial(t, ln.Addr()).Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("got %v", err)
	}
	if len(begun) > 0 {
		t.Error("the handler is asked for")
	}
}
