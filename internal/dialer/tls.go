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
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/pacing"
)

// A TLS is the client's side of the TLS to one host. It is safe for any goroutine.
type TLS struct {
	shaker *engine.Handshaker
	ended  func(error)
	// forProbes has handshake slots of its own, so that a health check does not queue behind a storm.
	forProbes func() *engine.Handshaker
}

// NewTLS returns the TLS by config. Each connection trusts what roots returns then, and ended learns how its handshake
// has ended. Both may be nil.
func NewTLS(config *tls.Config, roots func() *x509.CertPool, ended func(error)) *TLS {
	return newTLS(config, engine.HandshakeOptions{Client: true, Roots: roots}, ended)
}

func newTLS(config *tls.Config, o engine.HandshakeOptions, ended func(error)) *TLS {
	forProbes := o
	forProbes.IsProbe = true
	return &TLS{engine.NewHandshaker(config, o), ended, sync.OnceValue(func() *engine.Handshaker {
		return engine.NewHandshaker(config, forProbes)
	})}
}

// UseTLS makes p a path over TLS, with config and roots as in [NewTLS]. A handshake may take timeout, but always gets
// at least [session.DialTimeout]: a short connect timeout is meant to detect a dead host, and must not fail a busy one.
func (p *Path) UseTLS(config *tls.Config, roots func() *x509.CertPool, timeout time.Duration) {
	if timeout > session.DialTimeout {
		p.TLSTimeout = timeout
	}
	p.TLS = newTLS(config, engine.HandshakeOptions{Client: true, Roots: roots, Timeout: p.TLSTimeout}, nil)
}

// hold opens a handler whose writes are held until the handshake by over is done, or without one until the result is told
// that it is connected.
func (k stack) hold(c *engine.Conn, over *TLS, open opener) *shaking {
	s := &shaking{Conn: c, isProbe: k.isProbe, pacing: k.pacing, dialed: time.Now()}
	if over != nil {
		if s.client = *over; k.isProbe {
			s.client.shaker = over.forProbes()
		}
	}
	s.out = &OverTLS{transport.Filter{Transport: s}}
	s.above = open(s.out)
	return s
}

// An OverTLS is the transport of a connection that was dialled over TLS.
type OverTLS struct {
	transport.Filter // of the shaking, then of the TLS
}

// CloseWrite ends our direction with a close_notify. It is for a connection that is established.
func (o *OverTLS) CloseWrite() bool { return o.Transport.CloseWrite() }

// Socket is what it stands for once it is connected.
func (o *OverTLS) Socket() session.Transport { return o.Transport }

// A shaking is a dialled connection until its TLS handshake is done: the transport of the
// handler above, for which it keeps what that writes, and what the socket, and then the
// TLS, tell of the end.
type shaking struct {
	*engine.Conn
	client  TLS // zero without TLS
	above   session.Handler
	out     *OverTLS
	begun   bool
	late    bool
	written []byte
	timeout time.Duration // set from above, for after the handshake
	paused  bool          // the same

	isProbe bool // only its caller ends it
	pacing  pacing.Ticket
	dialed  time.Time
}

// Connected implements [engine.Connected].
func (s *shaking) Connected() {
	if s.client.shaker == nil {
		s.Conn.SetHandler(s.above)
		s.done(s.Conn)
		return
	}
	s.begun = true
	t := s.client.shaker.Open(func(t *engine.TLS) engine.Handler { return s.done(t) })(s.Conn).(*engine.TLS)
	t.SetHandler(s)
	s.Conn.SetHandler(t)
}

// done puts the TLS in the place of s.
func (s *shaking) done(t session.Transport) engine.Handler {
	if s.client.ended != nil {
		s.client.ended(nil)
	}
	s.out.Transport = t
	t.SetTimeout(s.timeout)
	if s.paused {
		t.Pause()
	}
	t.Write(s.written)
	if c, ok := s.above.(engine.Connected); ok {
		c.Connected()
	}
	return s.above
}

// Closed implements [session.Handler].
func (s *shaking) Closed(err error) {
	switch {
	case s.late:
		err = os.ErrDeadlineExceeded
	case errors.Is(err, io.EOF):
		err = outage.ErrNoHandshake
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		// A server whose full listen queue has dropped the first segment after a SYN cookie resets the second.
		if w := s.pacing.Watch(0); w.IsPaced() && w.MayRepeat() {
			err = &pacing.DroppedError{Dialed: s.dialed, WasConnected: true}
		}
	}
	if s.begun && s.client.ended != nil && err != nil {
		s.client.ended(err)
	}
	s.above.Closed(err)
}

// Timeout implements [session.Handler].
func (s *shaking) Timeout() {
	switch {
	case s.isProbe:
	case s.pacing.IsQueued(time.Since(s.dialed)):
		s.Conn.SetTimeout(time.Second)
	default:
		s.late = true
		s.Abort()
	}
}

// CanRepeat implements [engine.Repeater]: nothing from above has been sent yet.
func (s *shaking) CanRepeat() bool { return true }

// Data, EOF and Drained implement [session.Handler]; they mean nothing yet.
func (s *shaking) Data([]byte) {}
func (s *shaking) EOF()        {}
func (s *shaking) Drained()    {}

// Write implements [session.Transport].
func (s *shaking) Write(p []byte) { s.written = append(s.written, p...) }

// Send implements [session.Transport].
func (s *shaking) Send(p []byte) { s.Write(p) }

// Lend implements [session.Transport].
func (s *shaking) Lend(p []byte) { s.Write(p) }

// Pause implements [session.Transport]. The handshake goes on.
func (s *shaking) Pause() { s.paused = true }

// Resume implements [session.Transport].
func (s *shaking) Resume() { s.paused = false }

// SetTimeout implements [session.Transport].
func (s *shaking) SetTimeout(d time.Duration) {
	s.timeout = d
	s.Conn.SetTimeout(d)
}

// SetHandler implements [session.Transport].
func (s *shaking) SetHandler(h session.Handler) { s.above = h }
