package reverse

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/wsproto"
)

// An innerHandshake handles a dialed connection until the outer gateway has identified itself. It performs the
// WebSocket upgrade if there is one, sends the SOCKS greeting, and reads the welcome frame if the peer is a kzfast
// gateway. It belongs to the connector.
type innerHandshake struct {
	session.Ignore
	stepReader
	connector *connector
	endpoint  *endpointState
	conn      *tunnelConn       // its Socket is nil until Connected
	dialed    session.Transport // the socket, or a wrapper that is still connecting it
	started   time.Time
	upgrade   wsproto.Handshake
}

func (c *connector) dial(e *endpointState) {
	h := &innerHandshake{connector: c, endpoint: e, conn: &tunnelConn{client: true}, started: time.Now()}
	h.conn.handler, e.dialing[h] = h, struct{}{}
	c.inner.opts.Dial(c.loop, e.Endpoint, func(t session.Transport) session.Handler {
		h.dialed = t
		t.SetTimeout(handshakeTimeout)
		return h.conn
	})
}

// Connected implements [engine.Connected].
func (h *innerHandshake) Connected() {
	t, opts := h.dialed, &h.connector.inner.opts
	// Unwrap the socket from the transport that performed the TLS handshake.
	if wrapper, ok := t.(interface{ Socket() session.Transport }); ok {
		t = wrapper.Socket()
	}
	h.conn.Socket = t.(Socket)
	if opts.Target == "" {
		h.sendGreeting()
		return
	}
	var random [16]byte
	rand.Read(random[:]) // never fails
	h.upgrade = wsproto.Handshake{
		Host: h.endpoint.Host, Target: opts.Target, Key: wsproto.Key(random), Origin: session.Proto(opts.Secure) + "://" + h.endpoint.Host,
		Protocols: []string{Subprotocol}, Headers: []http1.Field{{Name: []byte("User-Agent"), Value: []byte(http1.Agent)}},
	}
	request, err := h.upgrade.Append(nil)
	if err != nil {
		h.conn.fail(err)
		return
	}
	h.step = h.readUpgrade
	h.conn.write(request)
}

func (h *innerHandshake) sendGreeting() {
	h.step = h.readMethod
	h.conn.write(greeting)
}

// readUpgrade reads the HTTP response. No frame can follow it in p, because the outer gateway waits for the greeting.
func (h *innerHandshake) readUpgrade(p []byte) (int, error) {
	var r http1.Response
	n, err := r.Parse(p, http1.Limits{MaxBytes: maxHandshakeSize})
	if err != nil || n == 0 || r.Status < 200 && r.Status != 101 {
		return n, err
	}
	if r.Status != 101 {
		return 0, upgradeError(r.Status, h.upgrade.Target)
	}
	if _, err = h.upgrade.Check(&r); err != nil {
		return 0, fmt.Errorf("the tunnel endpoint's response is not a WebSocket upgrade: %w", err)
	}
	h.conn.webSocket = true
	h.sendGreeting()
	return n, nil
}

// upgradeError explains the likely cause of a status other than 101.
func upgradeError(status int, target string) error {
	switch {
	case status == 404:
		return fmt.Errorf("the tunnel endpoint returned 404: its host or path differs from %s; use the same URI on both sides", target)
	case status == 400 || status == 426 || status/100 == 2:
		return fmt.Errorf("the tunnel endpoint returned %d: a proxy may have removed the Upgrade header; configure it to pass WebSockets, or to pass TLS through", status)
	case status/100 == 3:
		return fmt.Errorf("the tunnel endpoint returned %d, and redirects are not followed; use the URI of the endpoint itself", status)
	}
	return fmt.Errorf("the tunnel endpoint returned %d; check the logs of the outer gateway and of any proxy in front of it", status)
}

// readMethod reads which kind of tunnel the outer gateway has selected.
func (h *innerHandshake) readMethod(p []byte) (int, error) {
	switch {
	case len(p) < 2:
		return 0, nil
	case p[0] != socksVersion:
		return 0, notSOCKS(p)
	case p[1] == methodLink:
		h.step = h.readWelcome
	case p[1] == methodDedicated:
		h.endpoint.dedicated = true
		h.finish(h.connector.assignIdle(h.conn, h.endpoint))
	default:
		return 0, errors.New("the tunnel endpoint requires SOCKS authentication, which kzfast does not support")
	}
	return 2, nil
}

func (h *innerHandshake) readWelcome(p []byte) (int, error) {
	f, n, err := parseFrame(p, maxHandshakeSize)
	if n == 0 {
		return 0, err
	}
	var w welcome
	if err := f.decode(typeWelcome, &w); err != nil {
		return 0, err
	}
	w.truncate()
	if err := formats.Tunnel.Known(w.Format); err != nil {
		return 0, fmt.Errorf("the outer gateway runs release %s: %w; upgrade this gateway", w.Release, err)
	}
	h.endpoint.dedicated = h.endpoint.hasIdle() // a load balancer may have both kinds of gateway
	h.finish(h.connector.assignLink(h.conn, h.endpoint.Endpoint, &w))
	return n, nil
}

// finish ends a successful handshake. assigned says whether the connector had a use for the connection.
func (h *innerHandshake) finish(assigned bool) {
	e := h.endpoint
	delete(e.dialing, h)
	h.step, e.lastDial = nil, time.Now()
	if assigned {
		e.misses = 0
	} else {
		e.park(h)
	}
	h.connector.reconcile()
}

// Data and EOF implement [session.Handler].
func (h *innerHandshake) Data(p []byte) { h.feed(h.conn, p) }
func (h *innerHandshake) EOF()          { h.conn.fail(io.ErrUnexpectedEOF) }

// Timeout implements [session.Handler].
func (h *innerHandshake) Timeout() {
	switch {
	case h.conn.Socket == nil:
		h.conn.err = os.ErrDeadlineExceeded
		h.dialed.Abort()
	case h.step == nil: // the handshake is over, and the connection was parked as unneeded
		h.conn.shutdown()
	default:
		h.conn.fail(os.ErrDeadlineExceeded)
	}
}

// Closed implements [session.Handler].
func (h *innerHandshake) Closed(err error) {
	if _, pending := h.endpoint.dialing[h]; pending {
		delete(h.endpoint.dialing, h)
		h.connector.dialFailed(h.endpoint.Endpoint, cmp.Or(err, io.ErrUnexpectedEOF))
	}
}
