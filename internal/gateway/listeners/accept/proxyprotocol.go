package accept

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/pires/go-proxyproto"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// asClient gives t the address of the client behind it, unless that is the zero one.
func asClient(client netip.AddrPort, t accepted) accepted {
	if !client.IsValid() {
		return t
	}
	return forwarded{accepted: t, client: client, by: transport.Preamble}
}

// behindProxies puts the PROXY protocol, if the socket has it, under TLS and under what open
// makes of a client.
func (ls *Listeners) behindProxies(k *socket) func(*engine.Conn) engine.Handler {
	open := ls.openOn(k)
	direct := ls.overTLS(k, netip.AddrPort{}, open)
	o := &k.owner.AcceptOptions
	if !o.ProxyProtocol {
		return direct
	}
	return func(c *engine.Conn) engine.Handler {
		if !proxies(o.TrustedProxies).trust(c.RemoteAddr().Addr()) {
			return direct(c)
		}
		c.SetTimeout(handshakeTimeout)
		return &beforeProxied{refused: ls.Refused, c: c, open: func(client netip.AddrPort) engine.Handler { return ls.overTLS(k, client, open)(c) }}
	}
}

// A beforeProxied is a new connection from a load balancer, whose head may come in pieces.
type beforeProxied struct {
	refused func(*front.Refusal)
	c       session.Transport
	open    func(client netip.AddrPort) engine.Handler
	held    []byte
}

// Data implements [engine.Handler].
func (b *beforeProxied) Data(p []byte) {
	b.held = append(b.held, p...)
	client, n, err := parseProxyHead(b.held)
	switch {
	case errors.Is(err, errPartialHead):
		return
	case err != nil:
		b.refused(&front.Refusal{Reason: front.BadRequest, Client: b.c, Err: err})
		b.c.Abort()
		return
	}
	b.c.SetTimeout(0)
	h := b.open(client)
	if h == nil {
		b.c.Close()
		return
	}
	b.c.SetHandler(h)
	if rest := b.held[n:]; len(rest) > 0 {
		h.Data(rest)
	}
}

// Timeout implements [engine.Handler]. A connection that has sent nothing is a health check, and no refusal.
func (b *beforeProxied) Timeout() {
	if len(b.held) > 0 {
		b.refused(&front.Refusal{Reason: front.Late, Client: b.c})
	}
	b.c.Close()
}

// EOF, Drained and Closed implement [engine.Handler].
func (b *beforeProxied) EOF()         { b.c.Close() }
func (b *beforeProxied) Drained()     {}
func (b *beforeProxied) Closed(error) {}

const (
	proxySignature = "\r\n\r\n\x00\r\nQUIT\n" // of version 2; version 1 is a line of text

	maxProxyLine = 107     // bytes of a head of version 1 (PROXY protocol §2.1)
	maxProxyHead = 4 << 10 // of version 2, whose length field allows 64 KiB
	proxyFixed   = 16      // of version 2 up to the end of its length field (§2.2)
)

var (
	errPartialHead = errors.New("the head goes on")
	errLongHead    = errors.New("the PROXY protocol header is too long")
)

// parseProxyHead reads the head of the PROXY protocol at the front of p, n bytes long.
// n is 0 when p begins with something else. client is the zero address when the load
// balancer speaks for itself, as for health checks, or does not know its client.
func parseProxyHead(p []byte) (client netip.AddrPort, n int, err error) {
	begins := func(signature string) bool {
		k := min(len(p), len(signature))
		return string(p[:k]) == signature[:k]
	}
	limit := maxProxyHead
	switch {
	case begins(proxySignature):
		if len(p) < proxyFixed {
			return client, 0, errPartialHead
		}
		n = proxyFixed + int(binary.BigEndian.Uint16(p[proxyFixed-2:]))
	case begins("PROXY "):
		limit = maxProxyLine
		if n = bytes.IndexByte(p, '\n') + 1; n == 0 {
			n = len(p) + 1
		}
	default:
		return client, 0, nil
	}
	switch {
	case n > limit:
		return client, 0, errLongHead
	case n > len(p):
		return client, 0, errPartialHead
	}
	head, err := proxyproto.Read(bufio.NewReaderSize(bytes.NewReader(p[:n]), maxProxyLine))
	if err != nil {
		return client, 0, err
	}
	if from, _, ok := head.TCPAddrs(); ok && !head.Command.IsLocal() {
		a := from.AddrPort()
		client = netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
	}
	return client, n, nil
}
