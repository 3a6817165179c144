//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func helloOf(config *tls.Config) []byte {
	var hello firstFlight
	_ = tls.Client(&hello, config).Handshake()
	return hello.sent
}

// sendHello connects a client that sends its ClientHello and nothing else.
func sendHello(t *testing.T, addr netip.AddrPort, config *tls.Config) net.Conn {
	t.Helper()
	c := dial(t, addr)
	if _, err := c.Write(helloOf(config)); err != nil {
		t.Fatal(err)
	}
	return c
}

// A busyServer has one slot, which a handshake holds until the test ends.
type busyServer struct {
	*Handshaker
	addr    netip.AddrPort
	started atomic.Int64
	ended   chan error
}

func newBusyServer(t *testing.T, timeout time.Duration) *busyServer {
	t.Helper()
	e := start(t, Options{Loops: 1})
	s := &busyServer{ended: make(chan error, 16)}
	config := &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		s.started.Add(1)
		<-t.Context().Done()
		return nil, t.Context().Err()
	}}
	s.Handshaker = NewHandshaker(config, HandshakeOptions{Max: 1, Timeout: timeout, Ended: func(r Shaken) { s.ended <- r.Err }})
	open := s.Open(tlsEcho)
	hello := helloOf(&tls.Config{ServerName: "localhost"})
	s.addr = listen(t, e, func(c *Conn) Handler { // the timeout cannot come before the ClientHello
		h := open(c)
		h.Data(hello)
		return h
	}).Addr()
	dial(t, s.addr)
	testkit.Eventually(t, "the slot is taken", func() bool { return s.started.Load() == 1 })
	return s
}

func TestClientThatLeavesTheQueueCostsNoHandshake(t *testing.T) {
	t.Parallel()
	s := newBusyServer(t, time.Hour)
	c := dial(t, s.addr)
	testkit.Eventually(t, "the client waits", func() bool { return s.Queue().Waiting == 1 })
	c.Close()
	err := receive(t, "the end of the handshake", s.ended)
	if q := s.Queue(); !errors.Is(err, net.ErrClosed) || q != (HandshakeQueue{Abandoned: 1}) || s.started.Load() != 1 {
		t.Errorf("ended with %v; queue %+v; %d handshakes started", err, q, s.started.Load())
	}
}

func TestWaitInTheHandshakeQueueTimesOut(t *testing.T) {
	t.Parallel()
	s := newBusyServer(t, 200*time.Millisecond)
	_, _ = io.ReadAll(dial(t, s.addr))
	err := receive(t, "the end of the handshake", s.ended)
	if q := s.Queue(); !errors.Is(err, ErrHandshakeOverload) || q != (HandshakeQueue{Expired: 1}) {
		t.Errorf("ended with %v; queue %+v", err, q)
	}
}

func TestClientHelloChoosesTheLane(t *testing.T) {
	t.Parallel()
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	ln := listen(t, e, NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{}).Open(tlsEcho))
	for name, version := range tlsVersions {
		config := &tls.Config{RootCAs: pool, ServerName: "localhost", MaxVersion: version, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
		for _, want := range []lane{laneFull, laneResuming} {
			hello := helloOf(config)
			if got, complete := classifyHello(hello); got != want || !complete {
				t.Errorf("TLS %s: lane %d, complete %v; want lane %d", name, got, complete, want)
			}
			for n := range len(hello) {
				if _, complete := classifyHello(hello[:n]); complete {
					t.Fatalf("TLS %s: complete after %d of %d bytes", name, n, len(hello))
				}
			}
			roundTrip(t, tls.Client(dial(t, ln.Addr()), config), []byte("reads the ticket"))
		}
	}
	for _, other := range []string{"SSH-2.0-", "\x16\x03\x01\xff\xff", "\x16\x03\x01\x00\x00", "\x16\x03\x01\x00\x02\x01\xff"} {
		if got, complete := classifyHello([]byte(other)); got != laneFull || !complete {
			t.Errorf("%q: lane %d, complete %v; want it passed to crypto/tls", other, got, complete)
		}
	}
}
