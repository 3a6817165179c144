// Package dialer opens every connection to a backend, and those that carry clients to other members.
//
// [Dial] connects a [session.DialInfo] on an event loop. It stacks these steps, each only if the [Path] has it:
//
//	socket from a source address ─▶ CONNECT to a forward proxy ─▶ preamble ─▶ TLS ─▶ request to a relaying member
//
// The handler learns that it is connected after the last step, and its writes are held until then. A goroutine that
// blocks uses [DialContext], which takes the same steps on a loop.
package dialer

import (
	"cmp"
	"crypto/tls"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/pacing"
)

// A Network is what a connection carries, and in what.
type Network uint8

// The networks.
const (
	Stream         Network = iota // bytes, over TCP, a pipe or a tunnel
	UDP                           // datagrams
	DatagramStream                // datagrams with a length prefix, over a tunnel
)

// A Path says how to reach a server. The zero value is plain TCP. It does not change once it is in use.
type Path struct {
	Network  Network
	Sources  *engine.Sources // nil leaves the source address to the system
	Proxy    *ForwardProxy   // at the address that is dialed; nil for none
	Preamble []byte          // precedes that of the connection
	TLS      *TLS            // nil for none
	Wide     bool            // the connection carries many clients; see [engine.ListenOptions]
	// TLSTimeout is the time for the TLS handshake with the backend, also at a relay, or 0 for the default. See
	// [Path.UseTLS].
	TLSTimeout time.Duration
	// Relay, if set, replaces all other fields but TLSTimeout: the address is that of a member, which connects to the backend.
	Relay Relay
}

// CarriesDatagrams implements [session.Path].
func (p *Path) CarriesDatagrams() bool { return p.Network != Stream }

// ToMember returns the path to the cluster port of another member: from source unless that is zero, with the first byte
// of its purpose, and then over TLS by config.
func ToMember(source netip.Addr, first byte, config *tls.Config) *Path {
	p := &Path{Preamble: []byte{first}, TLS: NewTLS(config, nil, nil)}
	if source.IsValid() {
		p.Sources = &engine.Sources{Addrs: []netip.Addr{source}}
	}
	return p
}

// An opener makes the handler of a new connection.
type opener = func(session.Transport) session.Handler

var plainTCP Path

// Dial connects as [session.Loop] describes. It must be called on l.
func Dial(l *engine.Loop, to session.DialInfo, open func(session.Transport) session.Handler) {
	p := &plainTCP
	if to.Path != nil {
		p = to.Path.(*Path)
	}
	s := stack{path: p, preamble: to.Preamble, client: to.Client, isProbe: to.IsProbe, pacing: to.Pacing, open: open}
	if p.Relay != nil {
		s.path, s.relayRequest = p.Relay.Request(to.Preamble)
		s.preamble, s.relayTimeout = nil, session.DialTimeout+p.TLSTimeout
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

// A stack puts the layers of a path between a new socket and the caller's handler.
type stack struct {
	path         *Path
	preamble     []byte
	relayRequest []byte        // nil without a relay
	relayTimeout time.Duration // for the member to connect to the backend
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
		return p.Proxy.ask(c, s.hold(c, p.TLS, s.open))
	case s.relayRequest != nil:
		s.writePreamble(c)
		return s.hold(c, p.TLS, askRelay(s.relayRequest, s.relayTimeout, s.hold(c, nil, s.open)))
	case p.TLS != nil:
		s.writePreamble(c)
		return s.hold(c, p.TLS, s.open)
	}
	s.writePreamble(c)
	return s.open(c)
}

// openDatagrams sends the preamble as the first datagram.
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
