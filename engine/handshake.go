//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/fips140"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// ErrHandshakeTimeout ends a TLS conn whose handshake took too long.
var ErrHandshakeTimeout = errors.New("engine: TLS handshake timed out")

// HandshakeOptions bound what TLS handshakes may cost.
type HandshakeOptions struct {
	// Max is the number of handshakes that compute at once; others wait for a
	// slot, new ones behind those that have begun, and in a long queue the newest first.
	// With Client, the newest go first only while others end in the queue.
	// One that waits for its peer lets another compute. 0 means one for each processor.
	Max int
	// IsProbe leaves the handshakes out of [Engine.Shaking]: no client waits for them.
	IsProbe bool
	// Timeout is the time for a handshake; 0 means 5 s. The wait for its first slot does
	// not count, and may take twice as long.
	Timeout time.Duration
	// Client makes us the client of the conns, as after Dial. If the config has a
	// ClientSessionCache, the session tickets that come before any data go there; until
	// the first data a conn costs 8 KB more.
	Client bool
	// Roots returns what the client of a new conn trusts, in the place of the config's
	// RootCAs; it is called on the conn's loop. nil leaves them.
	Roots func() *x509.CertPool
	// Ended is told how each handshake ended, on its goroutine or its loop, so it must not block; nil is for nobody.
	Ended func(Shaken)
	// TicketKeys returns the keys of session tickets, the first for new ones; it is
	// called on many goroutines. nil leaves them to crypto/tls, and no other member
	// understands our tickets. See [TicketKeys].
	TicketKeys func() [][32]byte
}

// Shaken is the end of a handshake.
type Shaken struct {
	Peer net.Addr
	// Err says why it has failed, nil when it has not. [net.ErrClosed] is that of a conn
	// that ended before it.
	Err     error
	Version uint16 // 0 when none was agreed on
	Resumed bool   // an earlier session went on
	Took    time.Duration
}

// A Handshaker puts TLS under conns. Handshakes block, so each runs on a goroutine that
// ends with it; afterwards a conn costs none. Safe for any goroutine.
type Handshaker struct {
	config *tls.Config
	server *tls.Config // asks forClient; has the ticket keys that crypto/tls makes
	opts   HandshakeOptions

	slots     *slots
	abandoned atomic.Uint64
	expired   atomic.Uint64
}

// NewHandshaker makes a Handshaker; config is not to be changed any more. Its
// KeyLogWriter is not used: secrets go nowhere. Neither is its WrapSession.
func NewHandshaker(config *tls.Config, o HandshakeOptions) *Handshaker {
	setDefault(&o.Max, runtime.GOMAXPROCS(0))
	setDefault(&o.Timeout, 5*time.Second)
	h := &Handshaker{config: config, opts: o, slots: &slots{free: o.Max}}
	if o.Client { // admitted clients wait for these handshakes, and their departure is noticed
		h.slots.lanes[laneFull] = pacing.NewPatientQueue[job]()
	}
	h.server = config.Clone()
	h.server.KeyLogWriter, h.server.GetConfigForClient = nil, h.forClient
	return h
}

// conn makes crypto/tls's conn over m.
func (h *Handshaker) conn(m *memConn) *tls.Conn {
	if h.opts.Client {
		config := h.config.Clone()
		config.KeyLogWriter = &m.meet.secrets
		if config.ClientSessionCache != nil {
			config.ClientSessionCache = watchedCache{config.ClientSessionCache, &m.meet.secrets}
		}
		if h.opts.Roots != nil {
			config.RootCAs = h.opts.Roots()
		}
		return tls.Client(m, config)
	}
	return tls.Server(m, h.server)
}

// forClient returns the config of one handshake, which tells its secrets to m alone.
func (h *Handshaker) forClient(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	config := h.config
	if config.GetConfigForClient != nil {
		own, err := config.GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		if own != nil {
			config = own
		}
	}
	config = config.Clone()
	meet := hello.Conn.(*memConn).meet
	secrets, issuer := &meet.secrets, h.server
	config.KeyLogWriter = secrets
	if h.opts.TicketKeys != nil {
		config.SetSessionTicketKeys(h.opts.TicketKeys())
		issuer = config
	}
	config.WrapSession = secrets.wrapSession(issuer)
	if get, e := config.GetCertificate, meet.handshake.loop.engine; get != nil {
		config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			e.giveWay() // between the key exchange and the signature. KeyLogWriter would not do: it runs under a global lock
			return get(hello)
		}
	}
	return config, nil
}

// Open returns a function for [ListenOptions].Open, Attach and Dial. next is called
// on the conn's loop when the handshake is done; a conn whose handshake fails never
// reaches it. nil from next closes the conn.
func (h *Handshaker) Open(next func(*TLS) Handler) func(*Conn) Handler {
	return func(c *Conn) Handler {
		s := &handshake{h: h, loop: c.Loop(), opened: runclock.Now()}
		m := &memConn{c: c, next: next, tickets: h.opts.Client && h.config.ClientSessionCache != nil, meet: newMeeting(c, s)}
		m.conn = h.conn(m)
		s.t = &TLS{c: c, lib: m}
		c.SetTimeout(h.opts.Timeout)
		s.loop.engine.helpers.Add(1)
		if !h.opts.IsProbe {
			s.loop.engine.shaking.Add(1)
		}
		if h.opts.Client {
			s.enqueue(laneFull)
		}
		return s.t
	}
}

// HandshakeQueue describes the handshakes of a [Handshaker] that wait for their first slot.
type HandshakeQueue struct {
	Waiting   int
	Delay     time.Duration // how long the oldest has waited
	Abandoned uint64        // clients that left while they waited
	Expired   uint64        // handshakes that ended with [ErrHandshakeOverload]
}

// Queue returns the state of the queue.
func (h *Handshaker) Queue() HandshakeQueue {
	q := HandshakeQueue{Abandoned: h.abandoned.Load(), Expired: h.expired.Load()}
	q.Waiting, q.Delay = h.slots.waiting()
	return q
}

// shake is Handshake, whose panic costs the conn as one of its handler does. A peer may
// refuse our certificate in plain text when keys are agreed: OpenSSL does. crypto/tls calls
// that a bad record MAC; shake returns the alert.
func (m *memConn) shake() (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = &PanicError{Value: v, Stack: debug.Stack()}
		}
	}()
	if err = m.conn.Handshake(); err != nil && m.meet.alert != 0 {
		return &net.OpError{Op: "remote error", Err: m.meet.alert}
	}
	return err
}

// takesOver reports whether the record layer is ours after a handshake. It stays with
// crypto/tls in FIPS 140 mode, which asks for a validated record layer.
func (h *Handshaker) takesOver(s tls.ConnectionState) bool {
	return s.Version >= tls.VersionTLS12 && !fips140.Enabled()
}
