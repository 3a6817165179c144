package front

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A Port is one listening address and the routes behind it. Its fields are
// set before the first connection; Routes may be replaced at any time.
type Port struct {
	FromMembers bool // it is the cluster port, which has no routes and serves only relayed returns
	Secure      bool // the clients' side is TLS, here or in front of us
	Routes      atomic.Pointer[Routes]
	// Head bounds request heads; the zero value is [Options.Head].
	Head http1.Limits
	// Idle bounds the wait for the first byte of a connection; 0 is
	// [Options.IdleTimeout].
	Idle time.Duration
	// Forwarded gives the connection of a request the address of the client that a
	// proxy in front of us, or another member, names in r. nil: every peer is the client itself.
	Forwarded func(t session.Transport, r *http1.Request) session.Transport
	// Public returns the host and the scheme that the client of r has asked for, as far as a proxy or member in front of us
	// is believed in that for route. Each is nil otherwise. nil: no peer is believed.
	Public func(t session.Transport, route *Route, r *http1.Request) (host, scheme []byte)
	Faults *Faults // nil counts none
	// OpenHTTP2 returns the handler of a connection that begins with the HTTP/2 preface. nil: the port has no cleartext HTTP/2.
	OpenHTTP2 func(t session.Transport) session.Handler
	// StreamOf returns t if that is an HTTP/2 stream without a wrapper, and otherwise nil. nil: all heads pass as text.
	StreamOf func(t session.Transport) HTTP2Stream

	// Retired says that a reload has replaced the port. Successor then finds the one that serves t: see [Port.Current].
	Retired   atomic.Bool
	Successor func(t session.Transport) *Port
}

// head is Head, or what holds for all.
func (p *Port) head(all *http1.Limits) http1.Limits {
	if p.Head == (http1.Limits{}) {
		return *all
	}
	return p.Head
}

// Routes is what can be reached through one port.
type Routes = resolve.Routes[*Route]

// A Route is one accept URI of a service, like a location of nginx. It is immutable but for the counters and flags of
// [session.Route]. One of Service, Balancer, Meeting and Site serves its clients.
type Route struct {
	session.Route
	Direct    string                // Accept as others are told, where that is a wildcard address; empty: Accept
	Balancer  Balancer              // instead of Service
	Meeting   Meeting               // instead of Service: inner gateways come here
	Site      httpsite.Site         // instead of all these: answers plain HTTP requests
	Admin     bool                  // Site is the Command Center, whose requests are no sessions
	Passes    bool                  // Site is http.proxy: its backend gets odd requests, and may get CORS preflights
	TakesOdd  bool                  // Site redirects with the path or ignores it, and gets odd requests too
	Redirects bool                  // it is an http.redirect, whose responses say "Vary: Origin" even if it admits every origin
	Events    bool                  // Service gets event streams
	Handshake session.HandshakeFunc // nil unless a handshake can wait for its backend's response
	Forwards  bool                  // kz:connect.request: every handshake goes to Handshake, also for a path below the route's
	Hashes    bool                  // Service chooses a back end by a part of the request
	Sibling   string                // the same service over TLS as an https URL; empty for none
	Guard     Guard                 // nil admits everybody
	// ForwardAuth is nil unless an authentication server judges each request.
	ForwardAuth *ForwardAuth
	// These are for [resolve.Traits], which explains them.
	ForwardsDots, NoConventions bool
	Subpaths                    func(rest []byte) bool
	Mount                       string
	ServesRoot                  func(method []byte) bool
	Ownership                   *resolve.Ownership
	// Refuses is the status with which Site answers every request, if that is an error; else 0.
	Refuses int
	// SessionTimeout is how long a login lasts at most; 0 for ever. Service applies it to its sessions.
	SessionTimeout time.Duration
	Origins        *origin.Policy // which pages may use it; never nil
	Hosts          headers.Hosts  // that count as a forwarded host
	HasWildcard    bool           // Accept has a wildcard host, so a reload needs the host that each client has asked for

	// Resumption is nil without kz:client.grace. With OnlyResumable, other WebSockets go to the site of the same path.
	Resumption    *resume.Options
	OnlyResumable bool
	Aliases       []Alias

	KeepAlive          time.Duration // http.keepalive.timeout
	MaxBody            int64         // kz:request.body.max in bytes; 0 for none
	Rate               int64         // tcp.maximum.outbound.rate in bytes per second; 0 for none
	Subprotocols       Subprotocols
	Request            headers.Rules // which Site or Service applies; here for the requests of other routes, see owners.go
	Response           *headers.Edit // of the responses that begin a conversation, and of a back end's refusals; nil for none
	SiteResponse       *headers.Edit // of the responses that Site generates; nil for none
	Responses          *OwnResponses // nil for those of [Options]
	Compression        bool          // permessage-deflate is negotiated
	BackendCompression bool          // the same, but only if the backend agrees to it; needs Forwards
	Compresses         bool          // kz:compression: so are gzip and zstd, for the responses of Site
	GRPC               bool          // Site forwards gRPC calls, whose requests may be silent for any time
	Strict             bool          // emulated WebSockets to the letter of their specification
	NoPlain            bool          // clients may not speak RFC 6455 alone,
	NoExtended         bool          // nor with the vendor's handshake inside,
	NoEmulated         bool          // nor by HTTP requests
	NoCookieAPI        bool          // there is no cookie helper
	NoServer           bool          // answers carry no Server header
}

// Traits implements [resolve.Route].
func (r *Route) Traits() resolve.Traits {
	app, _ := r.Site.(interface{ HasFallback() bool }) // its own routes may have an escaped slash
	return resolve.Traits{
		Path: r.Path, Origins: r.Origins, Ownership: r.Ownership, Subpaths: r.Subpaths, ServesRoot: r.ServesRoot, Mount: r.Mount,
		IsSite: r.Site != nil, IsBalancer: r.Balancer != nil, IsEvents: r.Events, IsWebSocket: strings.HasPrefix(r.Accept, "ws"),
		IsAdmin: r.Admin, IsWithdrawn: r.Unbound.Load(), Passes: r.Passes, Forwards: r.Forwards, ForwardsDots: r.ForwardsDots,
		TakesOdd: r.TakesOdd, TakesOddReads: app != nil && app.HasFallback(), OnlyResumable: r.OnlyResumable,
		HasWildcard: r.HasWildcard, NoEmulated: r.NoEmulated, NoConventions: r.NoConventions,
	}
}

// extensions are the vendor's that r can grant.
func (r *Route) extensions() wsx.Extensions {
	return wsx.Extensions{PingPong: true, Idle: r.Options.Inactivity}
}

// handshakeFields returns the header lines of a 101, from those of a back end, which it may overwrite, and our own.
func (r *Route) handshakeFields(fromBackend, own []http1.Field) []http1.Field {
	fields := r.Response.Apply(fromBackend, headers.Login{})
	if len(fields) == 0 {
		return own
	}
	return overrideFields(fields, own)
}

// secure reports whether the accept URI is one over TLS.
func (r *Route) secure() bool {
	return strings.HasPrefix(r.Accept, "wss:") || strings.HasPrefix(r.Accept, "https:") || strings.HasPrefix(r.Accept, "sse+ssl:")
}

// appendBase appends the external URL of the route that req is for, as the
// client spells its authority, which is that of the accept URI.
func appendBase(dst []byte, req *request) []byte {
	if req.route.secure() {
		dst = append(dst, "https://"...)
	} else {
		dst = append(dst, "http://"...)
	}
	return append(append(dst, req.target.Authority...), req.route.Path...)
}
