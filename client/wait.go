package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

// A gateway that has queued a handshake is as silent as one that is frozen. The client tells them apart with a probe
// request on a second connection, on which the gateway sends a sign of life each second while the handshake is queued
// (docs/reference/protocol.md, "Queued handshakes").

// waitHeader carries the token that identifies a handshake, and echoes it in the response to a probe.
const waitHeader = "Kz-Wait"

const (
	tokenLen   = 16
	probeDelay = time.Second            // delay between the handshake and its first probe
	probePause = 250 * time.Millisecond // delay between two probes
	// maxProbes is how many probes in a row may fail to find the queued handshake before probing stops. Several are
	// needed, because a load balancer may send each probe to a different gateway.
	maxProbes = 8
	maxWait   = 2 * time.Minute // timeout for a queued handshake, unless HandshakeTimeout is set
)

// A waitProbe asks the member at one address whether it has queued the handshake with a given token.
type waitProbe struct {
	d      *dialer
	route  route
	addr   netip.Addr
	token  string
	onHeld func() // called whenever the gateway signals that the handshake is still queued
}

// run sends probes, starting after delay. It returns when ctx ends, or when further probes are pointless.
func (p *waitProbe) run(ctx context.Context, delay time.Duration) {
	for misses := 0; misses < maxProbes && sleep(ctx, delay); delay = probePause {
		switch p.send(ctx) {
		case http.StatusOK:
			misses = 0
		case http.StatusNoContent:
			misses++
		default:
			return
		}
	}
}

// send makes one request and reads the whole response. It returns the status, or 0 unless a gateway has understood the
// probe.
func (p *waitProbe) send(ctx context.Context) (status int) {
	c, err := p.d.connect(ctx, p.route, p.addr)
	if err != nil {
		return 0
	}
	defer c.Close()
	release := bound(ctx, c)
	defer func() { _ = release() }()
	req := p.request()
	if req.Write(c) != nil {
		return 0
	}
	res, err := http.ReadResponse(bufio.NewReader(io.LimitReader(c, maxAnswer)), req) //nolint:bodyclose // Close would read to the end
	if err != nil || res.Header.Get(waitHeader) != p.token {
		return 0
	}
	var sign [64]byte
	for res.StatusCode == http.StatusOK {
		if _, err := res.Body.Read(sign[:]); err != nil {
			break
		}
		p.onHeld()
	}
	return res.StatusCode
}

// request returns the probe request. It has none of the caller's credentials, but has the jar's cookies, by which a
// load balancer may choose the member.
func (p *waitProbe) request() *http.Request {
	const reserved = "/;a/wait" // a reserved path, so older gateways respond 404 without asking a backend
	u := webURL(p.route.to)
	req := &http.Request{Method: http.MethodGet, URL: u, Header: http.Header{}, Close: true}
	for _, cookie := range p.d.o.Jar.Cookies(u) {
		req.AddCookie(cookie)
	}
	u.Path, u.RawPath = strings.TrimSuffix(u.Path, "/")+reserved, strings.TrimSuffix(u.EscapedPath(), "/")+reserved
	u.RawQuery = ".kwait=" + p.token
	return req
}

var errIdle = errors.New("no sign of life")

// An idleContext is a context with a timeout that can be restarted.
type idleContext struct {
	context.Context
	timer   *time.Timer
	timeout time.Duration
}

func withIdleTimeout(parent context.Context, timeout time.Duration) (*idleContext, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	c := &idleContext{ctx, time.AfterFunc(timeout, func() { cancel(errIdle) }), timeout}
	return c, func() {
		c.timer.Stop()
		cancel(nil)
	}
}

func (c *idleContext) restart() { c.timer.Reset(c.timeout) }

// Err reports the timeout as [context.WithTimeout] does.
func (c *idleContext) Err() error {
	err := c.Context.Err()
	if err != nil && errors.Is(context.Cause(c.Context), errIdle) {
		return context.DeadlineExceeded
	}
	return err
}
