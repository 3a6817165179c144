package httpproxy

import (
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

func init() { columns.Register("proxied request", new(KeptRequest)) }

// A KeptRequest is the snapshot of a request in flight. One that has a connection to its backend keeps it, together with
// that connection's timer. Of any other nothing has been sent: the new process chooses a backend and dials again.
type KeptRequest struct {
	BackEnd string         // URI for which the request was written
	Stream  int            // number of the connection; -1 without
	Addr    netip.AddrPort // of its endpoint; zero behind a redirect
	Relayed bool           // the connection goes through another member
	Unsent  []byte         // without a connection
	Queued  time.Duration  // since it first waited for a free backend; 0 if it has not

	QueuedAt time.Time // the same by upstream.WaitStartToWallClock; zero up to 1.7.0

	Key, Pin   uint64 // see upstream.Request
	NewSession bool

	Reused, Sent, Stalled bool
	// Own says that the connection is private. Releases up to 1.6.0 also need it for an unsent request that will make it so.
	Own bool

	Host      []byte
	Public    []byte
	Asked     KeptAsked
	Hints     LocationHints
	Head      []byte // of the request, if redirects are followed
	Redirect  string // the URL that is being followed
	Redirects int
	Trailers  *KeptTrailers
	Buffer    *KeptBuffer // of the request body; since version 5

	Held                                           []byte // an unfinished response head
	Body                                           http1.KeptBody
	Responding, KeepAlive, Dechunk, Duplex, Trails bool
}

// A KeptAsked is the snapshot of what a response has to know of its request.
type KeptAsked struct {
	Age                                   time.Duration
	Head, HTTP10, Waits, Told, Once, GRPC bool
	Upgrade, Key                          string
	HasToken                              bool
	User, Roles                           string // see [headers.Login]
}

// A KeptTrailers is the snapshot of the filter for request trailers.
type KeptTrailers struct {
	Body http1.KeptBody
	Line []byte
}

// Keep implements [httpsite.Keeper].
func (c visitor) Keep(p session.Passage) (_ any, ok bool) {
	a, r := &c.req, c.lease.Request()
	k := &KeptRequest{
		BackEnd: c.backend.Connect.String(), Stream: -1, Key: r.Key, Pin: r.Pin, NewSession: r.NewSession,
		Reused: c.reused, Own: c.login != nil || c.early != nil && http1.HeadLogsInConnection(c.early.B), Sent: c.requestSent, Stalled: c.stalled,
		Host: slices.Clone(c.host), Public: slices.Clone(c.public), Head: slices.Clone(c.requestHead), Hints: a.hints,
		Asked:  KeptAsked{c.w.Loop.Now().Sub(a.at), a.head, a.http10, a.expectsContinue, a.continueSent, a.noRetry, a.grpc, a.upgrade, a.key, a.hasToken, a.login.User, a.login.Roles},
		Unsent: bytesOf(c.early), Held: bytesOf(c.held), Body: c.body.Keep(),
		Responding: c.responding, KeepAlive: c.keepAlive, Dechunk: c.dechunk, Duplex: c.duplex, Trails: c.responseDone,
	}
	if !a.queued.IsZero() {
		k.Queued = max(runclock.Since(a.queued), 1)
		k.QueuedAt = upstream.WaitStartToWallClock(a.queued)
	}
	if c.redirect != nil {
		k.Redirect, k.Redirects = c.redirect.to.String(), c.redirect.count
	}
	if c.trailers != nil {
		k.Trailers = &KeptTrailers{c.trailers.body.Keep(), slices.Clone(c.trailers.line)}
	}
	if c.buffer != nil {
		if !session.Reads(p, 5) {
			return nil, false
		}
		k.Buffer = c.buffer.keep()
	}
	if !c.connected {
		return k, true
	}
	if c.isHTTP2() { // the snapshot has no place for its windows and its header table
		return nil, false
	}
	k.Addr, k.Relayed = c.lease.Endpoint().Addr, c.lease.Endpoint().IsRelayed()
	k.Stream, ok = p.Keep(c.t)
	return k, ok
}

// Continue implements [httpsite.KeptVisitor].
func (k *KeptRequest) Continue(v httpsite.Visit, at httpsite.Site, p session.Passage) httpsite.Visitor {
	s, ok := at.(*site)
	if !ok {
		return nil
	}
	c, err := k.restore(s, v)
	if err != nil {
		return nil
	}
	if k.Buffer != nil {
		c.buffer = k.Buffer.restore(s.h.o.BufferUsage)
	}
	if k.Stream < 0 {
		c.early = buffers.Clone(k.Unsent)
		if c.req.key != "" {
			c.lease.ExpectHandshake(v.RemoteAddr().Addr())
		}
		if c.buffer == nil || !c.buffer.Collecting {
			if c.req.queued.IsZero() { // it had a slot, and so is ahead of those that wait
				c.req.queued = runclock.Now().Add(-k.Asked.Age)
			}
			c.w.Loop.Post(c.restart) // when all loops have restored their leases, which count against the limits
		}
	} else if !c.reconnect(k, p) {
		c.dropBuffer()
		return nil
	}
	if k.Own && c.inherited && c.backend.upstream.Index >= 0 { // any other inherited connection ends with its request
		c.makePrivate()
	}
	return visitor{c}
}

// restore returns the connection of k, without a transport.
func (k *KeptRequest) restore(s *site, v httpsite.Visit) (*connection, error) {
	h, w, a := s.h, v.Worker(), &k.Asked
	backend, err := h.backendOf(k.BackEnd)
	if err != nil {
		return nil, err
	}
	c := &connection{h: h, pool: h.poolOf(w), w: w, backend: backend, socket: socket{reused: k.Reused, mark: w.Reuse.Mark()}}
	c.lease = h.upstreams.NewLease(upstream.Request{Key: k.Key, Pin: k.Pin, NewSession: k.NewSession})
	c.exchange = exchange{
		v: v, visit: v, site: s, host: k.Host, public: k.Public, requestHead: k.Head, requestSent: k.Sent, stalled: k.Stalled,
		req: requestInfo{
			at: w.Loop.Now().Add(-a.Age), head: a.Head, http10: a.HTTP10, expectsContinue: a.Waits, continueSent: a.Told, noRetry: a.Once, grpc: a.GRPC,
			upgrade: a.Upgrade, key: a.Key, hasToken: a.HasToken, login: headers.Login{User: a.User, Roles: a.Roles}, hints: k.Hints,
		},
		body: k.Body.Body(), responding: k.Responding, keepAlive: k.KeepAlive, dechunk: k.Dechunk, duplex: k.Duplex, responseDone: k.Trails,
		throttled: k.Responding && v.Over(),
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
		c.trailers = &trailers{s: s, owners: session.OwnersOf(v), body: t.Body.Body(), line: t.Line}
	}
	if k.Redirect != "" {
		c.redirect = &redirect{count: k.Redirects}
		c.redirect.to, err = url.Parse(k.Redirect)
	}
	return c, err
}

// backendOf returns the backend with that URI. One that is not configured any more only completes its requests.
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

// reconnect takes over the connection to the backend, and reports whether that is still there.
func (c *connection) reconnect(k *KeptRequest, p session.Passage) bool {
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

// restart finds a connection for a restored or buffered request of which nothing has been sent.
func (c *connection) restart() {
	switch {
	case c.v == nil: // the client has gone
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
