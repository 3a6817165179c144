// Package httpproxy passes plain HTTP requests on to back ends, on the event loops
// (protocol.md §8.2, config.md §12.1 row "http.proxy").
//
// Requests and answers go on as they came, spelling and framing included. Only what is for one hop
// is exchanged. Content streams in both directions unless Options.BufferBytes is set. A request of which nothing has
// left goes to the next back end. Any other is repeated only if nothing speaks against it (RFC 9110 §9.2.2), and
// the connection had waited and was ended just then, or another back end may be there for it.
// Nothing but a 101 that answers an upgrade the client asked for opens a tunnel.
//
//	client ──▶ site.Visit ──▶ lease  ──▶ path, Host, Forwarded, Via ──▶ connection ──▶ back end
//	  ◀── Location, Set-Cookie ◀── response head ◀──────────────────────────┘ │
//	                                                                         pool, one for each loop
//
//	h := httpproxy.New(httpproxy.Options{
//		Targets: []httpproxy.Target{{Connect: connect, Addrs: addrs}}, // http://localhost:8080/
//	})
//	route.Site = h.At(accept, nil) // http://localhost:8110/
package httpproxy

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/internal/service/mode"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/idle"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A Mapping replaces From by To in a Location, cookie domain or cookie path.
type Mapping struct{ From, To string }

// Options says where a [Handler] forwards to and how. The caller fills in the defaults.
type Options struct {
	Targets []Target // at least one
	// Upstream says how the back end of a request is chosen. What it counts as connections are requests under way.
	Upstream upstream.Options
	// Trust changes when TLS trusts somebody else: connections from before carry no further request.
	// nil: it never does.
	Trust func() any
	// Workers are the workers of all loops.
	Workers func() []*session.Worker
	Loops   int // number of event loops; 0 is one

	// PublicHost passes the Host header on as the client wrote it; otherwise a back end is
	// called by the name in its Connect.
	PublicHost bool
	Forwarded  mode.Forwarded
	// OmitsForwarded has Inject write only X-Forwarded-*, and remove a received Forwarded.
	OmitsForwarded bool
	// DescribesWebSockets has [Handler.RequestFields] add X-Forwarded-For, -Host and -Proto although Forwarded is Ignore.
	DescribesWebSockets bool
	// Hosts are the forwarded hosts that a backend may be told of. They are checked if Forwarded is Inject, if BehindProxies
	// says that the service has trusted proxies, and in a request from another member.
	Hosts         headers.Hosts
	BehindProxies bool
	// NoVia leaves out the header by which a request is recognised that comes back to us.
	// Some servers do not compress what they send to a proxy that names itself.
	NoVia bool
	// Request and Response change the headers that pass; nil changes none.
	Request, Response *headers.Edit
	// TokenMarker is the subprotocol behind which a client may offer its login token. Neither is passed on; "" = none.
	TokenMarker string
	// Relayed is the header by which another member tells who its client is: no back end gets it, nor the
	// X-Forwarded-For beside it, which says the same; "" = none.
	Relayed string
	// Reserved are headers that the admission has set or removed. A client cannot send them as trailers either.
	Reserved []string
	// Identity are the headers that an authentication server has set. They follow no redirect to another host.
	Identity []string
	// Hidden tells the cookies that no back end may see; nil = all may be seen.
	Hidden func(name []byte) bool

	// Name is what we begin our name in Via with; "" = kzfast.
	Name string

	// KeepLocation leaves Location as the back end wrote it (rewrite-location
	// disabled). Otherwise the first of LocationMappings whose From begins it is
	// applied, else the URI of a back end is replaced by the accept URI.
	KeepLocation     bool
	LocationMappings []Mapping
	LocationPaths    mode.LocationPaths

	// RewriteCookieDomain and RewriteCookiePath change the attributes of
	// Set-Cookie by the first mapping that fits; a domain must be equal to From,
	// a path must begin with it at a segment boundary, and an empty To removes
	// the attribute. When none fits, the back end's host and path become those
	// of the accept URI.
	RewriteCookieDomain  bool
	CookieDomainMappings []Mapping
	RewriteCookiePath    bool
	CookiePathMappings   []Mapping

	// Redirects is how many redirects of the back end are followed for one request; 0 passes
	// them all on. Elsewhere finds how to reach where one from the server at from leads, and calls then on the loop of w.
	Redirects int
	Elsewhere func(w *session.Worker, from netip.AddrPort, to *url.URL, then func(addrs []netip.AddrPort, path session.Path, err error))

	// CompatErrors answers 504 whenever the back end fails
	// (http.proxy.errors=compat). Otherwise that is for timeouts, 503 for want of a
	// port or file descriptor here, all else 502.
	CompatErrors bool

	// NoKeepAlive opens a back-end connection per request and says
	// "Connection: close" on it (http.keepalive=disabled).
	NoKeepAlive bool
	// KeepAliveTimeout is how long an idle back-end connection is kept. The back end must
	// not end it first: a request that cannot be repeated would fail.
	KeepAliveTimeout time.Duration
	// MaxAge is how long after its dial a pooled connection may get a request; 0 is no limit.
	MaxAge time.Duration
	// KeepAliveConnections limits the idle connections of all loops together; 0 leaves that to Resources.
	KeepAliveConnections int
	// KeepAlivePerAddress limits the connections to one endpoint that stay idle for a second or more; 0 is no limit.
	KeepAlivePerAddress int
	// Resources is called on the loops, which may start after New.
	Resources func() Resources

	// ConnectTimeout bounds the connect to each address.
	ConnectTimeout time.Duration
	// ResponseTimeout bounds the wait for a free back end, for it to take more of the request body, and for the response
	// head after the request has been sent; 0 = none, since long polls wait for minutes.
	ResponseTimeout time.Duration
	// PingInterval and PingTimeout configure the keepalive pings to gRPC backends; an interval of 0 sends none.
	PingInterval, PingTimeout time.Duration

	// BufferBytes is the size of the largest request body that is collected before a backend is chosen; 0 streams all.
	// Collecting stops when BufferUsage, which all handlers share, exceeds BufferTotal bytes.
	BufferBytes, BufferTotal int64
	BufferUsage              *BufferUsage

	Failures *upstream.Failures // nil counts nothing
	Outcomes *outcomes.Recorder // of a balanced service; nil records nothing

	// Logger is told when the back end fails and works again; nil = none.
	Logger *slog.Logger
}

// A Handler forwards to its back ends. It is immutable but for its pools, each of which belongs to
// one loop.
type Handler struct {
	o          Options
	via        string
	injected   *headers.Forwarding // what Options.Request leaves of the fields of use-forwarded inject
	special    headers.NameFilter  // see specialNames
	pools      []*pool             // see poolOf
	idleBudget *idle.Budget        // nil without Options.KeepAliveConnections
	backends   []backend           // by target
	sites      []*site             // by accept
	upstreams  *upstream.Pool
	logs       throttle.Throttle
}

// New returns the handler of o.
func New(o Options) *Handler {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.BufferUsage = cmp.Or(o.BufferUsage, new(BufferUsage))
	h := &Handler{o: o, via: cmp.Or(o.Name, "kzfast") + "-" + uuid(), special: specialNames(&o)}
	h.injected = headers.InjectedBy(o.OmitsForwarded).Without(o.Request)
	h.addBackends(&o)
	h.pools, h.idleBudget = make([]*pool, max(o.Loops, 1)), newServiceBudget(&h.o)
	return h
}

// uuid tells this handler from others in Via headers.
func uuid() string {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// Start begins to look after the back ends. The first request connects.
func (h *Handler) Start() { h.upstreams.Start() }

// Stop ends the connections that wait for a request. Those with one are their clients'.
func (h *Handler) Stop() {
	if h.o.Workers != nil {
		for _, w := range h.o.Workers() {
			w.Loop.Post(func() { h.poolOf(w).empty() })
		}
	}
	h.upstreams.Stop()
}
