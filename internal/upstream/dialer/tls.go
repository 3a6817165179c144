package dialer

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A TLS performs the client side of TLS handshakes with one host. It is safe for concurrent use.
type TLS struct {
	handshaker  *engine.Handshaker
	onHandshake func(error)
	// probeHandshaker returns a handshaker with its own concurrency limit, so that a health check does not queue behind
	// a storm of clients.
	probeHandshaker func() *engine.Handshaker
}

// NewTLS returns a TLS client that uses config. roots is called for each connection to get the trusted CAs, and
// onHandshake is called with the result of each handshake. Both may be nil.
func NewTLS(config *tls.Config, roots func() *x509.CertPool, onHandshake func(error)) *TLS {
	o := engine.HandshakeOptions{Client: true, Roots: roots}
	probeOptions := o
	probeOptions.IsProbe = true
	return &TLS{engine.NewHandshaker(config, o), onHandshake, sync.OnceValue(func() *engine.Handshaker {
		return engine.NewHandshaker(config, probeOptions)
	})}
}

// UseTLS makes connections over p use TLS, with config and roots as in [NewTLS]. timeout becomes [Path.TLSTimeout] if
// it is longer than [session.DialTimeout]: a short connect timeout is meant to detect a dead host, and must not fail a
// busy one.
func (p *Path) UseTLS(config *tls.Config, roots func() *x509.CertPool, timeout time.Duration) {
	if timeout > session.DialTimeout {
		p.TLSTimeout = timeout
	}
	p.TLS = NewTLS(config, roots, nil)
}

// bufferUntilReady creates the caller's handler with open, on a transport that buffers its writes until the connection
// is ready. If tlsClient is set, that is after the TLS handshake. Otherwise it is when Connected or done is called on
// the result.
func (k stack) bufferUntilReady(c *engine.Conn, tlsClient *TLS, open opener) *handshakingConn {
	s := &handshakingConn{Conn: c, isProbe: k.isProbe, pacing: k.pacing, dialed: time.Now(), extraTime: k.extraTLSTime}
	if tlsClient != nil {
		if s.client = *tlsClient; k.isProbe {
			s.client.handshaker = tlsClient.probeHandshaker()
		}
	}
	s.outer = &OverTLS{transport.Filter{Transport: s}}
	s.handler = open(s.outer)
	return s
}

// An OverTLS is the transport of a connection that was dialed over TLS, or through a forward proxy or a relay.
type OverTLS struct {
	transport.Filter // wraps a handshakingConn until the connection is ready, and then the established transport
}

// CloseWrite half-closes the connection, over TLS with a close_notify alert. The connection must be established.
func (o *OverTLS) CloseWrite() bool { return o.Transport.CloseWrite() }

// Socket returns the underlying transport. The connection must be established.
func (o *OverTLS) Socket() session.Transport { return o.Transport }

// A handshakingConn is a dialed connection whose TLS, proxy or relay handshake is still in progress. To the caller's
// handler it is a transport, which buffers writes. To the socket and the TLS layer it is a handler, which passes
// failures on to the caller's handler.
type handshakingConn struct {
	*engine.Conn
	client     TLS // the TLS client; zero without TLS
	handler    session.Handler
	outer      *OverTLS
	tlsStarted bool
	timedOut   bool
	buffered   []byte
	timeout    time.Duration // the timeout that the caller's handler has set, which is applied again after the handshake
	paused     bool          // the caller's handler has paused reading, which takes effect after the handshake

	isProbe   bool // the connection is a health probe, which only its caller may time out
	pacing    pacing.Ticket
	dialed    time.Time
	extraTime time.Duration // how much longer the handshake may take once its default timeout has passed
}

// Connected implements [engine.Connected]. It starts the TLS handshake, or without TLS hands the connection to the
// caller's handler.
func (s *handshakingConn) Connected() {
	if s.client.handshaker == nil {
		s.Conn.SetHandler(s.handler)
		s.finishHandshake(s.Conn)
		return
	}
	s.tlsStarted = true
	t := s.client.handshaker.Open(func(t *engine.TLS) engine.Handler { return s.finishHandshake(t) })(s.Conn).(*engine.TLS)
	t.SetHandler(s)
	s.Conn.SetHandler(t)
}

// finishHandshake ends the handshake phase: it makes t the transport of the caller's handler, sends the buffered
// writes, and tells that handler that it is connected. It returns the handler.
func (s *handshakingConn) finishHandshake(t session.Transport) engine.Handler {
	if s.client.onHandshake != nil {
		s.client.onHandshake(nil)
	}
	s.outer.Transport = t
	t.SetTimeout(s.timeout)
	if s.paused {
		t.Pause()
	}
	t.Write(s.buffered)
	if c, ok := s.handler.(engine.Connected); ok {
		c.Connected()
	}
	return s.handler
}

// Closed implements [session.Handler].
func (s *handshakingConn) Closed(err error) {
	switch {
	case s.timedOut:
		err = os.ErrDeadlineExceeded
	case errors.Is(err, io.EOF):
		err = outage.ErrNoHandshake
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		// Check whether a full listen queue caused the reset. With SYN cookies, a server that has dropped the first
		// data segment resets the connection when the second arrives.
		if w := s.pacing.Watch(0); w.IsPaced() && w.MayRepeat() {
			err = &pacing.DroppedError{Dialed: s.dialed, WasConnected: true}
		}
	}
	if s.tlsStarted && s.client.onHandshake != nil && err != nil {
		s.client.onHandshake(err)
	}
	s.handler.Closed(err)
}

// Timeout implements [session.Handler]. It aborts the connection, unless that is a health probe, has extra time, or
// seems to be waiting in the server's listen queue.
func (s *handshakingConn) Timeout() {
	switch {
	case s.isProbe:
	case s.tlsStarted && s.extraTime > 0:
		s.Conn.SetTimeout(s.extraTime)
		s.extraTime = 0
	case s.pacing.IsQueued(time.Since(s.dialed)):
		s.Conn.SetTimeout(time.Second)
	default:
		s.timedOut = true
		s.Abort()
	}
}

// CanRepeat implements [engine.Repeater]. It returns true, since none of the caller's data has been sent yet.
func (s *handshakingConn) CanRepeat() bool { return true }

// Data, EOF and Drained implement [session.Handler]. They do nothing during the handshake.
func (s *handshakingConn) Data([]byte) {}
func (s *handshakingConn) EOF()        {}
func (s *handshakingConn) Drained()    {}

// Write implements [session.Transport].
func (s *handshakingConn) Write(p []byte) { s.buffered = append(s.buffered, p...) }

// Send implements [session.Transport].
func (s *handshakingConn) Send(p []byte) { s.Write(p) }

// Lend implements [session.Transport].
func (s *handshakingConn) Lend(p []byte) { s.Write(p) }

// Pause implements [session.Transport]. It takes effect only after the handshake.
func (s *handshakingConn) Pause() { s.paused = true }

// Resume implements [session.Transport].
func (s *handshakingConn) Resume() { s.paused = false }

// SetTimeout implements [session.Transport].
func (s *handshakingConn) SetTimeout(d time.Duration) {
	s.timeout = d
	s.Conn.SetTimeout(d)
}

// SetHandler implements [session.Transport].
func (s *handshakingConn) SetHandler(h session.Handler) { s.handler = h }
