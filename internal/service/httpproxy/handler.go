// Package httpproxy is an HTTP reverse proxy that runs on the event loops (protocol.md §8.2, config.md §12.1 row
// "http.proxy").
//
// Requests and responses keep their header spelling and framing, and hop-by-hop headers are replaced. Bodies are
// streamed in both directions unless Options.BufferBytes is set. A request that has not been sent yet may go to the
// next backend. Any other is retried only if it is idempotent (RFC 9110 §9.2.2), and either its reused connection was
// just closed or another backend may be available. A connection is upgraded only by a 101 that matches the client's
// upgrade request.
//
//	client ───────▶ Serve ──▶ lease ──▶ path, Host, Forwarded, Via ──▶ connection ──▶ backend
//	       ◀── Location, Set-Cookie ◀── response head ◀──────────────────────────┘ │
//	                                                           pool, one for each loop
//
//	h := httpproxy.New(httpproxy.Options{
//		Targets: []httpproxy.Target{{Connect: connect, Addrs: addrs}}, // http://localhost:8080/
//	})
//	handler := h.At(accept, nil) // http://localhost:8110/
package httpproxy

import (
	"cmp"
	"log/slog"
	"net/netip"
	"net/url"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A Mapping replaces From by To in a Location, cookie domain or cookie path.
type Mapping struct{ From, To string }

// Options says where a [Handler] forwards to and how. The caller fills in the defaults.
type Options struct {
	Targets []Target // Targets must have at least one backend.
	// Upstream configures backend selection. Its connection counts and limits refer to requests in flight.
	Upstream upstream.Options
	// Trust returns a value that changes whenever the trusted TLS certificates do. Connections dialed before a change
	// are not reused. It may be nil.
	Trust func() any
	// Workers returns the workers of all event loops.
	Workers func() []*session.Worker
	Loops   int // Loops is the number of event loops. Zero means one.

	// PublicHost forwards the client's Host header. Otherwise the Host header names the backend, as in its Connect URL.
	PublicHost bool
	Forwarded  mode.Forwarded
	// DescribesWebSockets makes [Handler.AppendHandshakeLines] use the mode Inject in place of Forwarded.
	DescribesWebSockets bool
	// OmitsForwarded makes the mode Inject write only the X-Forwarded-* headers, and remove a received Forwarded
	// header.
	OmitsForwarded bool
	// Hosts lists the hosts that forwarding headers may name to a backend. The check applies if Forwarded is Inject, if
	// BehindProxies says that the service has trusted proxies, and to requests that another member relays.
	Hosts         headers.Hosts
	BehindProxies bool
	// NoVia omits the Via header, which is used to detect proxy loops. Some servers do not compress the response to a
	// request with Via.
	NoVia bool
	// Request and Response edit the forwarded headers. Either may be nil.
	Request, Response *headers.Edit
	// TokenMarker is the subprotocol after which a client may list its login token. Neither the marker nor the token is
	// forwarded. It may be empty.
	TokenMarker string
	// Relayed names the header in which a relaying member identifies its client, or is empty. That header is not
	// forwarded, and neither is the member's X-Forwarded-For, which repeats it.
	Relayed string
	// Reserved lists the headers that the gateway sets or removes during authentication. They are dropped from trailers
	// too.
	Reserved []string
	// Identity lists the headers that an authentication server sets. They are dropped on a redirect to another host.
	Identity []string
	// Hidden reports whether a cookie is withheld from backends. If it is nil, all cookies are forwarded.
	Hidden func(name []byte) bool

	// Name is the prefix of the proxy's name in Via. The default is "kzfast".
	Name string

	// KeepLocation leaves the Location header unchanged (rewrite-location disabled). Otherwise the first of
	// LocationMappings whose From is a prefix of it applies. If none matches, a backend's URI is replaced by the accept
	// URI.
	KeepLocation     bool
	LocationMappings []Mapping
	LocationPaths    mode.LocationPaths

	// RewriteCookieDomain and RewriteCookiePath change the attributes of Set-Cookie by the first mapping that matches.
	// A domain must equal From, a path must begin with From at a segment boundary, and an empty To removes the
	// attribute. If no mapping matches, the backend's host and path are replaced by those of the accept URI.
	RewriteCookieDomain  bool
	CookieDomainMappings []Mapping
	RewriteCookiePath    bool
	CookiePathMappings   []Mapping

	// Redirects is how many redirects the proxy follows for one request; with 0, all are passed to the client.
	// ResolveRedirect resolves the URL to which the server at from has redirected, and passes the result to the
	// function then on the loop of w.
	Redirects       int
	ResolveRedirect func(w *session.Worker, from netip.AddrPort, to *url.URL, then func(addrs []netip.AddrPort, path session.Path, err error))

	// CompatErrors responds with 504 to every backend failure (http.proxy.errors=compat). Otherwise a timeout gets 504,
	// a lack of local resources such as ports or file descriptors 503, and other failures 502.
	CompatErrors bool

	// NoKeepAlive opens a backend connection for each request, and sends "Connection: close" (http.keepalive=disabled).
	NoKeepAlive bool
	// KeepAliveTimeout is how long an idle backend connection stays open. It must be shorter than the backend's own
	// timeout, or a request that cannot be retried may fail.
	KeepAliveTimeout time.Duration
	// MaxAge is how long after its dial a pooled connection may get a request; 0 is no limit.
	MaxAge time.Duration
	// KeepAliveConnections limits the idle connections of all loops together. With 0, only the process-wide limit
	// applies.
	KeepAliveConnections int
	// Resources returns the limits that idle connections share. It is a function because the loops may start after New.
	Resources func() Resources

	// ConnectTimeout bounds each connection attempt.
	ConnectTimeout time.Duration
	// ResponseTimeout bounds each of three waits: for a free backend, for the backend to read more of the request body,
	// and for the response head once the request is sent. Zero means no limit, since long polls wait for minutes.
	ResponseTimeout time.Duration
	// PingInterval and PingTimeout configure the keepalive pings to gRPC backends; an interval of 0 sends none.
	PingInterval, PingTimeout time.Duration

	// BufferBytes is the size of the largest request body that is collected before a backend is chosen; 0 streams all.
	// Collecting stops when BufferUsage, which all handlers share, exceeds BufferTotal bytes.
	BufferBytes, BufferTotal int64
	BufferUsage              *BufferUsage

	Failures *upstream.Failures // Failures, if not nil, counts the error responses that backend failures cause.
	Outcomes *outcomes.Recorder // Outcomes, if not nil, records the results of requests for the balancers.

	// Logger reports when a backend fails and recovers. It may be nil.
	Logger *slog.Logger
}

// A Handler is the reverse proxy of one service. It is immutable except for its idle pools, one for each event loop.
type Handler struct {
	o          Options
	via        string
	injected   *headers.Forwarding   // injected has the headers that use-forwarded inject adds, minus those that Options.Request overrides.
	selection  *headers.Selection    // selection chooses the client's headers that backends get.
	pools      []*idlePool           // pools is indexed by event loop; see poolOf.
	idleBudget *transport.IdleBudget // idleBudget enforces Options.KeepAliveConnections. It is nil if that is 0.
	backends   []backend             // backends is indexed like Options.Targets.
	accepts    []*acceptHandler      // There is one for each accept URI.
	upstreams  *upstream.View
	logs       throttle.Throttle

	handshakeSelection atomic.Pointer[headers.Selection] // handshakeSelection is built by the first call of AppendHandshakeLines.
}

// New returns a reverse proxy with the options o.
func New(o Options) *Handler {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.BufferUsage = cmp.Or(o.BufferUsage, new(BufferUsage))
	// The UUID distinguishes this handler from others in Via headers.
	h := &Handler{o: o, via: cmp.Or(o.Name, "kzfast") + "-" + uuid.NewV4().String()}
	h.selection = newSelection(&h.o, o.Forwarded, o.Request)
	h.injected = headers.InjectedBy(o.OmitsForwarded).Without(o.Request)
	h.addBackends(&o)
	h.pools, h.idleBudget = make([]*idlePool, max(o.Loops, 1)), newServiceBudget(&h.o)
	return h
}

// Start starts the health checks of the backends. Connections for requests are dialed on demand.
func (h *Handler) Start() { h.upstreams.Start() }

// Stop closes the idle connections, and ends the health checks. Requests in flight continue.
func (h *Handler) Stop() {
	if h.o.Workers != nil {
		for _, w := range h.o.Workers() {
			w.Loop.Post(func() { h.poolOf(w).empty() })
		}
	}
	h.upstreams.Stop()
}
