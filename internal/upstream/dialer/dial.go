// Package dialer opens all connections to backends, and the connections that relay clients to other members.
//
// [Dial] opens the connection that a [session.DialInfo] describes, on an event loop. It takes these steps, each only if
// the [Path] asks for it:
//
//	socket from a source address ─▶ CONNECT to a forward proxy ─▶ preamble ─▶ TLS ─▶ request to a relaying member
//
// The handler's Connected method is called after the last step, and its writes are buffered until then. Code that may
// block uses [DialContext], which takes the same steps on an event loop.
package dialer

import (
	"cmp"
	"crypto/tls"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/session"
)

// A Network says whether a connection carries a byte stream or datagrams, and how the datagrams are transported.
type Network uint8

// The values of Network.
const (
	Stream         Network = iota // a byte stream over TCP, a pipe or a reverse tunnel
	UDP                           // datagrams over UDP
	DatagramStream                // length-prefixed datagrams over a reverse tunnel
)

// A Path says how to connect to a server. The zero value means plain TCP. A Path must not be changed once it is in use.
type Path struct {
	Network  Network
	Sources  *engine.Sources // the source addresses to bind to; nil lets the system choose
	Proxy    *ForwardProxy   // the forward proxy that listens at the dialed address; nil for none
	Preamble []byte          // bytes to send first on every connection, before DialInfo.Preamble
	TLS      *TLS            // the TLS client configuration; nil for no TLS
	Wide     bool            // the connection carries many clients; see [engine.ListenOptions]
	// TLSTimeout limits the TLS handshake with the backend, even if a relaying member performs it. 0 means the default.
	// It does not apply to a dial with DialInfo.HasAlternative. See [Path.UseTLS].
	TLSTimeout time.Duration
	// Relay, if set, makes the connection go through another member, which connects to the backend. The dialed address
	// is then that member's, and the path that Relay returns replaces Sources, Proxy, Preamble and TLS.
	Relay Relay
}

// CarriesDatagrams implements [session.Path].
func (p *Path) CarriesDatagrams() bool { return p.Network != Stream }

// ToMember returns the path to the cluster port of another member. A connection binds to source unless that is the zero
// address, sends the byte first to identify its purpose, and then starts TLS with config.
func ToMember(source netip.Addr, first byte, config *tls.Config) *Path {
	p := &Path{Preamble: []byte{first}, TLS: NewTLS(config, nil, nil)}
	if source.IsValid() {
		p.Sources = &engine.Sources{Addrs: []netip.Addr{source}}
	}
	return p
}

// An opener creates the handler of a new connection.
type opener = func(session.Transport) session.Handler

var plainTCP Path

// Dial opens the connection that to describes, and calls open to create its handler, as documented at [session.Loop].
// It must be called on the event loop l.
func Dial(l *engine.Loop, to session.DialInfo, open func(session.Transport) session.Handler) {
	p := &plainTCP
	if to.Path != nil {
		p = to.Path.(*Path)
	}
	s := stack{path: p, preamble: to.Preamble, client: to.Client, isProbe: to.IsProbe, pacing: to.Pacing, open: open}
	tlsTimeout := p.TLSTimeout
	if to.HasAlternative {
		tlsTimeout = 0
	}
	if p.Relay == nil {
		s.extraTLSTime = max(tlsTimeout-session.DialTimeout, 0)
	} else {
		s.path, s.relayRequest = p.Relay.Request(to.Preamble)
		s.preamble, s.relayTimeout = nil, session.DialTimeout+tlsTimeout
	}
	if p.Network == UDP {
		to.Pacing.Cancel()
		dialUDP(l, to.Addr, cmp.Or(p.Sources, new(engine.Sources)), s.openDatagrams)
		return
	}
	o := engine.DialOptions{Sources: s.path.Sources, Wide: p.Wide, IsProbe: to.IsProbe, Pacing: to.Pacing}
	if !to.IsProbe {
		o.Timeout = cmp.Or(to.Timeout, session.DialTimeout)
	}
	l.DialWith(to.Addr, o, s.openSocket)
}

// A stack inserts the layers of a [Path], such as a forward proxy and TLS, between a new socket and the caller's
// handler.
type stack struct {
	path         *Path
	preamble     []byte
	relayRequest []byte        // the request to send to a relaying member; nil without a relay
	relayTimeout time.Duration // how long the relaying member may take to connect to the backend
	extraTLSTime time.Duration // for the TLS handshake with the backend, beyond the default
	client       netip.AddrPort
	isProbe      bool
	pacing       pacing.Ticket
	open         opener
}

func (s stack) openSocket(c *engine.Conn) engine.Handler {
	if s.client.IsValid() {
		c.For(s.client)
	}
	switch p := s.path; {
	case p.Network == DatagramStream:
		return session.AsDatagrams(s.openDatagrams)(c)
	case p.Proxy != nil:
		return p.Proxy.sendConnect(c, s.bufferUntilReady(c, p.TLS, s.open))
	case s.relayRequest != nil:
		s.writePreamble(c)
		return s.bufferUntilReady(c, p.TLS, requestRelay(s.relayRequest, s.relayTimeout, s.bufferUntilReady(c, nil, s.open)))
	case p.TLS != nil:
		s.writePreamble(c)
		return s.bufferUntilReady(c, p.TLS, s.open)
	}
	s.writePreamble(c)
	return s.open(c)
}

// openDatagrams sends each preamble as a datagram, and then creates the caller's handler.
func (s stack) openDatagrams(t session.Transport) session.Handler {
	s.writePreamble(t)
	return s.open(t)
}

func (s stack) writePreamble(t session.Transport) {
	for _, preamble := range [...][]byte{s.path.Preamble, s.preamble} {
		if len(preamble) > 0 {
			t.Write(preamble)
		}
	}
}
