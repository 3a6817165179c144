package dial

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"os"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// tlsClient returns what puts TLS over dialled connections to one host, each of which trusts
// what roots gives then. ended, if not nil, learns how each handshake ended.
func tlsClient(config *tls.Config, roots func() *x509.CertPool, ended func(error)) session.TLS {
	return holding(engine.NewHandshaker(config, engine.HandshakeOptions{Client: true, Roots: roots}), ended)
}

// holding keeps what is written to a dialled connection until h has shaken hands on it, or with nil until its handler is
// told that it is connected.
func holding(h *engine.Handshaker, ended func(error)) session.TLS {
	return func(open func(session.Transport) session.Handler) func(session.Transport) session.Handler {
		return func(t session.Transport) session.Handler {
			s := &shaking{Conn: t.(*engine.Conn), shaker: h, ended: ended}
			s.out = &OverTLS{session.Layer{Transport: s}}
			s.above = open(s.out)
			return s
		}
	}
}

// An OverTLS is the transport of a connection that was dialled over TLS.
type OverTLS struct {
	session.Layer // of the shaking, then of the TLS
}

var (
	_ = []session.Outgoing{(*engine.Conn)(nil), (*engine.TLS)(nil), (*shaking)(nil), (*OverTLS)(nil)}
	_ = []session.CloseWriter{(*engine.Conn)(nil), (*engine.TLS)(nil), (*shaking)(nil), (*OverTLS)(nil)}
	_ = []session.ClientNamer{(*engine.Conn)(nil), (*shaking)(nil), (*OverTLS)(nil)} // only while it connects

	_ session.Placeholder = (*OverTLS)(nil)
)

// CloseWrite ends our direction with a close_notify. It is for a connection that is established.
func (o *OverTLS) CloseWrite() { session.CloseWrite(o.Transport) }

// Socket is what it stands for once it is connected.
func (o *OverTLS) Socket() session.Transport { return o.Transport }

// A shaking is a dialled connection until its TLS handshake is done: the transport of the
// handler above, for which it keeps what that writes, and what the socket, and then the
// TLS, tell of the end.
type shaking struct {
	*engine.Conn
	shaker  *engine.Handshaker
	ended   func(error)
	above   session.Handler
	out     *OverTLS
	begun   bool
	late    bool
	written []byte
	timeout time.Duration // set from above, for after the handshake
	paused  bool          // the same
}

// Connected implements [engine.Connected].
func (s *shaking) Connected() {
	if s.shaker == nil {
		s.Conn.SetHandler(s.above)
		s.done(s.Conn)
		return
	}
	s.begun = true
	t := s.shaker.Open(func(t *engine.TLS) engine.Handler { return s.done(t) })(s.Conn).(*engine.TLS)
	t.SetHandler(s)
	s.Conn.SetHandler(t)
}

// done puts the TLS in the place of s.
func (s *shaking) done(t session.Transport) engine.Handler {
	if s.ended != nil {
		s.ended(nil)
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
	}
	if s.begun && s.ended != nil && err != nil {
		s.ended(err)
	}
	s.above.Closed(err)
}

// Timeout implements [session.Handler].
func (s *shaking) Timeout() {
	s.late = true
	s.Abort()
}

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

// named is config for connections to host.
func named(config *tls.Config, host string) *tls.Config {
	c := config.Clone()
	c.ServerName = host
	return c
}
