package front

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// A Port is one listening address and the routes behind it. Its fields are
// set before the first connection; Routes may be replaced at any time.
type Port struct {
	// FromMembers marks the cluster port, which has no routes and serves only requests that other members relay to
	// resume sessions.
	FromMembers bool
	Secure      bool // Secure is set if clients use TLS, whether it ends here or at a proxy in front.
	Routes      atomic.Pointer[Routes]
	// Head limits the size of request heads. If it is the zero value, [Options.Head] applies.
	Head http1.Limits
	// Idle bounds the wait for the first byte of a request. If it is 0, [Options.IdleTimeout] applies.
	Idle time.Duration
	// Forwarded wraps t so that it reports the client address which a trusted proxy or another member names in r. If
	// Forwarded is nil, the peer is always the client.
	Forwarded func(t session.Transport, r *http1.Request) session.Transport
	// Public returns the client's original host and scheme from the forwarding headers of r. Each result is nil unless
	// route trusts the peer to name it. If Public is nil, no peer is trusted.
	Public func(t session.Transport, route *Route, r *http1.Request) (host, scheme []byte)
	Faults *Faults // Faults counts malformed requests. It may be nil.
	// OpenHTTP2 returns the handler for a connection that begins with the HTTP/2 preface. It is nil if the port has no
	// cleartext HTTP/2.
	OpenHTTP2 func(t session.Transport) session.Handler
	// StreamOf returns t if t is an unwrapped HTTP/2 stream, and otherwise nil. If StreamOf is nil, all headers are
	// read and written as HTTP/1.1 text.
	StreamOf func(t session.Transport) HTTP2Stream

	// Retired is set once a configuration reload has replaced the port. Successor then returns the new port for the
	// connection t, or nil if t has to be closed.
	Retired   atomic.Bool
	Successor func(t session.Transport) *Port
}

// head returns the port's size limits for request heads. If the port sets none, it returns the gateway-wide limits that
// are passed in.
func (p *Port) head(all *http1.Limits) http1.Limits {
	if p.Head == (http1.Limits{}) {
		return *all
	}
	return p.Head
}

// Routes is the routing table of one port.
type Routes = resolve.Routes[*Route]

// A Route is one accept URI of a service, like a location in nginx. It is immutable except for the counters and flags
// of [session.Route]. Its clients are served by a session service, a balancer, a reverse tunnel acceptor or an HTTP
// handler.
type Route struct {
	session.Route
	Direct     string           // Direct is the URI to advertise if Accept has a wildcard address. If it is empty, Accept is advertised.
	Balancer   Balancer         // Balancer is set if the route is a balancer URI.
	Rendezvous TunnelAcceptor   // Set if the route accepts reverse tunnels.
	Handler    loophttp.Handler // The route's HTTP handler, if it serves plain HTTP requests.
	Admin      bool             // Admin marks the Command Center, whose requests are not listed as sessions.
	// IsHTTPProxy marks an http.proxy. Its backend may get CORS preflights and unusual methods and paths (see
	// [http1.Request].Odd).
	IsHTTPProxy bool
	// AllowsUnusual allows unusual methods and paths, for an HTTP handler that only redirects or ignores the path.
	AllowsUnusual bool
	// Redirects marks an http.redirect, whose responses say "Vary: Origin" even if it allows every origin.
	Redirects bool
	Events    bool                  // Events is set if clients reach Service by server-sent events.
	Handshake session.HandshakeFunc // Handshake forwards a client's handshake to the backend. It is nil if the service cannot do that.
	// Forwards is set if every WebSocket handshake is forwarded to the backend (kz:connect.request), including those
	// for paths below the route's.
	Forwards      bool
	Sticky        Stickiness
	SecureURL     string        // SecureURL is the https URL of the same service, or empty if it has none.
	Authenticator Authenticator // The authenticator of the route's realm, or nil if it has no realm.
	// ForwardAuth is nil unless an authentication server authorizes each request.
	ForwardAuth *ForwardAuth
	// These fields are copied to [resolve.MatchCriteria], where they are documented.
	ForwardsDots, NoConventions bool
	Subpaths                    func(rest []byte) bool
	Mount                       string
	ServesRoot                  func(method []byte) bool
	Ownership                   *resolve.Ownership
	// RefusalStatus is the error status of an HTTP handler that rejects every request. It is 0 for other routes.
	RefusalStatus int
	// SessionTimeout is the maximum lifetime of a login, or 0 for no limit. The route's service enforces it on its own
	// sessions.
	SessionTimeout time.Duration
	Origins        *origin.Policy // Origins says which web origins may use the route. It is never nil.
	Hosts          headers.Hosts  // Hosts are the names that the route accepts as a forwarded host.
	HasWildcard    bool           // Accept has a wildcard host, so a reload needs the host that each client has requested.

	// Resumption configures resumable sessions, and is nil without kz:client.grace. If OnlyResumable is set, WebSockets
	// that do not ask for resumption go to the HTTP handler with the same path.
	Resumption    *resume.Options
	OnlyResumable bool
	Aliases       []Alias

	KeepAlive    time.Duration // KeepAlive is the option http.keepalive.timeout.
	MaxBody      int64         // MaxBody is kz:request.body.max in bytes, or 0 for no limit.
	Rate         int64         // Rate is tcp.maximum.outbound.rate in bytes per second, or 0 for no limit.
	Subprotocols websocket.Subprotocols
	// Request has the rules for request headers. The HTTP handler or the service applies them to the route's own
	// requests. This package applies them to other routes' requests whose URL could match this route. See owners.go.
	Request headers.Rules
	// Response edits the headers of handshake responses, including a backend's refusals. It may be nil.
	Response        *headers.Edit
	HandlerResponse *headers.Edit // Edits the headers of responses that the HTTP handler generates. It may be nil.
	Responses       *OwnResponses // Responses overrides [Options].Responses if it is not nil.
	Compression     bool          // Compression enables permessage-deflate.
	// BackendCompression enables permessage-deflate only if the backend agrees to it. It requires Forwards.
	BackendCompression bool
	Compresses         bool // Compresses (kz:compression) enables gzip and zstd for the HTTP handler's responses.
	// GRPC is set if the HTTP handler forwards gRPC calls, whose request bodies have no idle timeout.
	GRPC      bool
	NoPlain   bool // NoPlain refuses plain RFC 6455 WebSockets.
	NoServer  bool // NoServer omits the Server header from responses.
	Extension any  // Extension has the route's settings for the [Extension], which alone reads them.
}

// MatchCriteria returns the properties of r that determine which requests it matches.
func (r *Route) MatchCriteria() resolve.MatchCriteria {
	app, _ := r.Handler.(interface{ HasFallback() bool }) // The client-side routes of a single-page app may contain escaped slashes.
	return resolve.MatchCriteria{
		Path: r.Path, Origins: r.Origins, Ownership: r.Ownership, Subpaths: r.Subpaths, ServesRoot: r.ServesRoot, Mount: r.Mount,
		HasHandler: r.Handler != nil, IsBalancer: r.Balancer != nil, IsEvents: r.Events, IsWebSocket: strings.HasPrefix(r.Accept, "ws"),
		IsAdmin: r.Admin, IsWithdrawn: r.Unbound.Load(), IsHTTPProxy: r.IsHTTPProxy, Forwards: r.Forwards, ForwardsDots: r.ForwardsDots,
		AllowsUnusual: r.AllowsUnusual, AllowsUnusualReads: app != nil && app.HasFallback(), OnlyResumable: r.OnlyResumable,
		HasWildcard: r.HasWildcard, NoConventions: r.NoConventions,
	}
}

// A Stickiness says whether a service chooses its backends by a part of the request.
type Stickiness struct {
	ReadsRequest bool
	SetsCookie   bool // Every handshake goes to Route.Handshake, because its response names the backend in a cookie.
}

// handshakeFields returns the headers of a 101: the backend's, edited by the route's rules, plus the gateway's own. It
// may overwrite fromBackend.
func (r *Route) handshakeFields(fromBackend, own []http1.Field) []http1.Field {
	fields := r.Response.Apply(fromBackend, headers.Login{})
	if len(fields) == 0 {
		return own
	}
	return overrideFields(fields, own)
}

// secure reports whether the route's URI has a TLS scheme.
func (r *Route) secure() bool {
	return strings.HasPrefix(r.Accept, "wss:") || strings.HasPrefix(r.Accept, "https:") || strings.HasPrefix(r.Accept, "sse+ssl:")
}

// appendBase appends the external http or https URL of the request's route, with the host that the client has used.
func appendBase(dst []byte, req *request) []byte {
	if req.route.secure() {
		dst = append(dst, "https://"...)
	} else {
		dst = append(dst, "http://"...)
	}
	return append(append(dst, req.target.Authority...), req.route.Path...)
}
