package httpproxy

import (
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

func init() { columns.Register("proxied request", new(RequestSnapshot)) }

// A RequestSnapshot is the snapshot of a proxied request for a binary upgrade. A connected request keeps its backend
// connection and that connection's timer. Any other has not been sent yet, so the new process selects a backend and
// dials again.
type RequestSnapshot struct {
	BackEnd string         // BackEnd is the URI of the backend for which the request was written.
	Stream  int            // Stream is the number of the backend connection in the snapshot, or -1 for none.
	Addr    netip.AddrPort // Addr is the address of the endpoint. It is zero after a redirect.
	Relayed bool           // The connection goes through another member.
	Unsent  []byte         // Unsent is the buffered request, if there is no connection yet.
	Queued  time.Duration  // Queued is the time since the request was first queued, or 0 if it never was.

	QueuedAt time.Time // QueuedAt is when it was queued, from upstream.WaitStartToWallClock.

	Key, Pin             uint64 // Key and Pin select the backend; see upstream.Request.
	NewSession, OnBackup bool
	Cookie               upstream.CookieRequest // Cookie decides whether the response sets the sticky cookie, and how.

	Reused, Sent, Stalled bool
	// Own is set if NTLM or Negotiate ties the connection to one client. It is also set for an unsent request that uses
	// one of these schemes.
	Own bool

	Host      []byte
	Public    []byte
	Asked     RequestHeadSnapshot
	Hints     LocationHints
	Head      []byte // Head is a copy of the request head, if a redirect or a retry status may need it.
	Redirect  string // Redirect is the URL of the redirect being followed, or "".
	Redirects int
	SetCookie []byte // SetCookie is the sticky cookie for the response at the end of the redirects, or nil.
	Trailers  *TrailersSnapshot
	Buffer    *BufferSnapshot // Buffer is the buffered request body, or nil.

	Held                                           []byte // Held is an incomplete response head.
	Body                                           http1.KeptBody
	Responding, KeepAlive, Dechunk, Duplex, Trails bool
}

// A RequestHeadSnapshot is the snapshot of a requestInfo: the facts about a request that are needed to handle its
// response.
type RequestHeadSnapshot struct {
	Age                                   time.Duration
	Head, HTTP10, Waits, Told, Once, GRPC bool
	Upgrade, Key                          string
	HasToken                              bool
	User, Roles, Claims                   string // These describe the authenticated user; see [headers.Login].
}

// A TrailersSnapshot is the snapshot of the filter for request trailers.
type TrailersSnapshot struct {
	Body http1.KeptBody
	Line []byte
}

// Snapshot implements [loophttp.Snapshotter].
func (c requestHandler) Snapshot(p session.Passage) (_ any, ok bool) {
	a, r := &c.req, c.lease.Request()
	k := &RequestSnapshot{
		BackEnd: c.backend.Connect.String(), Stream: -1, Key: r.Key, Pin: r.Pin, NewSession: r.NewSession, OnBackup: r.OnBackup, Cookie: a.cookie,
		Reused: c.reused, Own: c.private != nil || c.early != nil && http1.HeadHasConnectionAuth(c.early.B), Sent: c.requestSent, Stalled: c.stalled,
		Host: slices.Clone(c.host), Public: slices.Clone(c.public), Head: slices.Clone(c.requestHead), Hints: a.hints,
		Asked:  RequestHeadSnapshot{c.w.Loop.Now().Sub(a.at), a.head, a.http10, a.expectsContinue, a.continueSent, a.noRetry, a.grpc, a.upgrade, a.key, a.hasToken, a.login.User, a.login.Roles, a.login.Claims},
		Unsent: bytesOf(c.early), Held: bytesOf(c.held), Body: c.body.Keep(),
		Responding: c.responding, KeepAlive: c.keepAlive, Dechunk: c.dechunk, Duplex: c.duplex, Trails: c.responseDone,
	}
	if !a.queued.IsZero() {
		k.Queued = max(runclock.Since(a.queued), 1)
		k.QueuedAt = upstream.WaitStartToWallClock(a.queued)
	}
	if c.redirect != nil {
		k.Redirect, k.Redirects, k.SetCookie = c.redirect.to.String(), c.redirect.count, c.redirect.cookie
	}
	if c.trailers != nil {
		k.Trailers = &TrailersSnapshot{c.trailers.body.Keep(), slices.Clone(c.trailers.line)}
	}
	if c.buffer != nil {
		k.Buffer = c.buffer.snapshot()
	}
	if !c.connected {
		return k, true
	}
	if c.isHTTP2() { // The snapshot cannot store HTTP/2 flow-control windows or the HPACK table.
		return nil, false
	}
	k.Addr, k.Relayed = c.lease.Endpoint().Addr, c.lease.Endpoint().IsRelayed()
	k.Stream, ok = p.Save(c.t)
	return k, ok
}

// Continue implements [loophttp.HandlerSnapshot].
func (k *RequestSnapshot) Continue(rc loophttp.RequestContext, at loophttp.Handler, p session.Passage) loophttp.RequestHandler {
	s, ok := at.(*acceptHandler)
	if !ok {
		return nil
	}
	c, err := k.restore(s, rc)
	if err != nil {
		return nil
	}
	if k.Buffer != nil {
		c.buffer = k.Buffer.restore(s.h.o.BufferUsage)
	}
	if k.Stream < 0 {
		c.early = buffers.Clone(k.Unsent)
		if c.req.key != "" {
			c.lease.Admission().ExpectHandshake(rc.RemoteAddr().Addr())
		}
		if c.buffer == nil || !c.buffer.Collecting {
			if c.req.queued.IsZero() { // The request already had a backend, so it goes ahead of queued requests.
				c.req.queued = runclock.Now().Add(-k.Asked.Age)
			}
			c.w.Loop.Post(c.restart) // Dial only after all loops have restored their leases, which count against the limits.
		}
	} else if !c.reconnect(k, p) {
		c.dropBuffer()
		return nil
	}
	if k.Own && c.inherited && c.backend.upstream.Index >= 0 { // Any other inherited connection is closed after its request.
		c.makePrivate()
	}
	return requestHandler{c}
}

// restore rebuilds the connection's state from k, except for its transport.
func (k *RequestSnapshot) restore(s *acceptHandler, rc loophttp.RequestContext) (*connection, error) {
	h, w, a := s.h, rc.Worker(), &k.Asked
	backend, err := h.backendOf(k.BackEnd)
	if err != nil {
		return nil, err
	}
	c := &connection{h: h, pool: h.poolOf(w), w: w, backend: backend, socket: socket{reused: k.Reused, mark: w.Reuse.Mark()}}
	c.lease = h.upstreams.NewLease(upstream.Request{Key: k.Key, Pin: k.Pin, NewSession: k.NewSession, OnBackup: k.OnBackup})
	c.exchange = exchange{
		requester: rc, rc: rc, handler: s, host: k.Host, public: k.Public, requestHead: k.Head, requestSent: k.Sent, stalled: k.Stalled,
		req: requestInfo{
			at: w.Loop.Now().Add(-a.Age), head: a.Head, http10: a.HTTP10, expectsContinue: a.Waits, continueSent: a.Told, noRetry: a.Once, grpc: a.GRPC,
			upgrade: a.Upgrade, key: a.Key, hasToken: a.HasToken, login: headers.Login{User: a.User, Roles: a.Roles, Claims: a.Claims}, hints: k.Hints, cookie: k.Cookie,
		},
		body: k.Body.Body(), responding: k.Responding, keepAlive: k.KeepAlive, dechunk: k.Dechunk, duplex: k.Duplex, responseDone: k.Trails,
		throttled: k.Responding && rc.Congested(),
	}
	if !k.QueuedAt.IsZero() {
		c.req.queued = upstream.WaitStartFromWallClock(k.QueuedAt)
	} else if k.Queued > 0 {
		c.req.queued = runclock.Now().Add(-k.Queued)
	}
	if len(k.Held) > 0 {
		c.held = buffers.Clone(k.Held)
	}
	if t := k.Trailers; t != nil {
		c.trailers = &trailers{s: s, owners: session.OwnersOf(rc), body: t.Body.Body(), line: t.Line}
	}
	if k.Redirect != "" {
		c.redirect = &redirect{count: k.Redirects, cookie: k.SetCookie}
		c.redirect.to, err = url.Parse(k.Redirect)
	}
	return c, err
}

// backendOf returns the backend with the given URI. If the URI is no longer configured, it returns a temporary backend
// on which requests in flight can finish.
func (h *Handler) backendOf(uri string) (*backend, error) {
	b := h.upstreams.Lookup(uri, netip.AddrPort{}).Backend
	if b.Index >= 0 {
		return &h.backends[b.Index], nil
	}
	connect, err := url.Parse(uri)
	if err != nil {
		return nil, err
	}
	return newBackend(&h.o, Target{Connect: connect}, b), nil
}

// reconnect takes over the backend connection from the previous process, and reports whether it was inherited.
func (c *connection) reconnect(k *RequestSnapshot, p session.Passage) bool {
	p.Continue(k.Stream, func(t session.Transport) session.Handler {
		c.t, c.connected, c.inherited = t, true, true
		if k.Relayed {
			c.lease.RestoreRoute(k.BackEnd, t.RemoteAddr(), k.Addr)
		} else {
			c.lease.Restore(k.BackEnd, k.Addr)
		}
		return c
	})
	return c.inherited
}

// restart selects a backend for an unsent request, after a binary upgrade or once its body has been buffered.
func (c *connection) restart() {
	switch {
	case c.requester == nil: // The client has disconnected.
	case c.redirect != nil:
		c.resolveRedirect()
	default:
		c.attempt().StartAfterReload()
	}
}

func bytesOf(b *buffers.Buffer) []byte {
	if b == nil {
		return nil
	}
	return slices.Clone(b.B)
}
