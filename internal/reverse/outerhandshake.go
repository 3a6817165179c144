package reverse

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

// These limits apply to the tunnel handshake at both the inner and the outer gateway.
const (
	handshakeTimeout = 10 * time.Second
	maxHandshakeSize = 16 << 10
)

// An outerHandshake handles an accepted connection until it becomes an idle connection or part of a link.
type outerHandshake struct {
	session.Ignore
	stepReader
	outer *Outer
	conn  *tunnelConn
	peer  Peer
	nonce []byte
}

// Accept takes over a connection to the rendezvous, after its WebSocket upgrade if it has one, and returns its handler.
// It must be called on the connection's loop.
func (o *Outer) Accept(s Socket, webSocket bool, p Peer) engine.Handler {
	h := &outerHandshake{outer: o, conn: &tunnelConn{Socket: s, webSocket: webSocket}, peer: p}
	h.conn.handler, h.step = h, h.readGreeting
	s.SetTimeout(handshakeTimeout)
	return h.conn
}

// Data, EOF and Timeout implement [session.Handler]. EOF is not an error, because inner gateways close connections that
// they dialed only to discover outer gateways.
func (h *outerHandshake) Data(p []byte) { h.feed(h.conn, p) }
func (h *outerHandshake) EOF()          { h.conn.shutdown() }
func (h *outerHandshake) Timeout()      { h.conn.fail(os.ErrDeadlineExceeded) }

// Closed implements [session.Handler].
func (h *outerHandshake) Closed(error) {
	if h.conn.err != nil && h.outer.log.allow("fault", h.peer.Addr.Addr().String()) {
		h.outer.log.Warn("tunnel not opened", "addr", h.peer.Addr.String(), "err", h.conn.err)
	}
}

func (h *outerHandshake) readGreeting(p []byte) (int, error) {
	methods, n, err := parseGreeting(p)
	switch {
	case n == 0:
	case slices.Contains(methods, methodLink):
		h.step, h.nonce = h.readHello, []byte(rand.Text())
		w := welcome{Gateway: h.outer.opts.Self, Format: formats.Tunnel.Writes, Loops: len(h.outer.shards), Nonce: h.nonce}
		h.conn.write(jsonFrame(typeWelcome, w).append([]byte{socksVersion, methodLink}))
	case slices.Contains(methods, methodDedicated):
		h.step = h.readBind
		h.conn.write([]byte{socksVersion, methodDedicated})
	default:
		h.conn.write([]byte{socksVersion, methodNone})
		h.conn.shutdown()
	}
	return n, err
}

// readBind handles the SOCKS request for a dedicated tunnel.
func (h *outerHandshake) readBind(p []byte) (int, error) {
	m, n, err := parseSOCKS(p)
	if n == 0 {
		return 0, err
	}
	o := h.outer
	name, refusal := o.names[o.opts.Canonical(m.uri)], authorized
	switch {
	case m.code != commandBind:
		refusal, m.code = NotBind, replyNoCommand
	case name == nil || m.port != name.Port:
		refusal, m.code = UnknownName, replyUnknownName
	default:
		refusal, m.code = name.authorize(&h.peer, nil), replyNotAllowed
	}
	if refusal != authorized {
		h.conn.write(m.append(nil))
		o.recordRefusal(m.uri, &h.peer, refusal, refusal.explain(m.uri, nil))
		h.conn.shutdown()
		return n, nil
	}
	m.code = replySuccess
	h.conn.write(m.append(nil))
	if o.log.allow("bound", h.peer.Addr.Addr().String(), name.URI) {
		o.log.Info("name bound", "name", name.Label, "addr", h.peer.Addr.String())
	}
	o.shards[h.conn.Loop().Index()].addIdle(h.conn, name, h.peer)
	return n, nil
}

// readHello reads the hello frame, and moves the connection to the loop that owns the link named in it.
func (h *outerHandshake) readHello(p []byte) (int, error) {
	f, n, err := parseFrame(p, maxHandshakeSize)
	if n == 0 {
		return 0, err
	}
	var m hello
	if err := f.decode(typeHello, &m); err != nil {
		return 0, err
	}
	if err := formats.Tunnel.Known(m.Format); err != nil {
		return 0, fmt.Errorf("release %.32q: %w", m.Release, err)
	}
	if m.Link == "" || m.Loop < 0 {
		return 0, errors.New("a hello that names no link")
	}
	m.truncate()
	sh := h.outer.shards[m.Loop%len(h.outer.shards)]
	h.step = nil
	h.conn.moveTo(sh.loop, func() { sh.attachLink(h, &m) }, func() {})
	return n, nil
}
