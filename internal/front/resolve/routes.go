package resolve

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
)

// A Route is one accept URI of a service. Its zero value stands for no route.
type Route interface {
	comparable
	MatchCriteria() MatchCriteria
}

// MatchCriteria are the properties of a route that determine which requests it matches.
type MatchCriteria struct {
	Path    string // Path is the path of the accept URI.
	Origins *origin.Policy

	HasHandler  bool // The route serves plain HTTP requests.
	IsBalancer  bool
	IsEvents    bool // The route serves event streams.
	IsWebSocket bool // The accept URI is ws or wss.
	IsAdmin     bool // The route is the Command Center, the admin interface.
	IsWithdrawn bool // The route takes no new clients for now.

	IsHTTPProxy        bool // The route is an http.proxy.
	Forwards           bool // The route forwards handshakes to its backend, including those for paths below its own.
	ForwardsDots       bool // The route forwards paths with "." or ".." segments if they stay within its prefix.
	AllowsUnusual      bool // The route accepts unknown methods and escaped slashes. See [http1.Request].Odd.
	AllowsUnusualReads bool // AllowsUnusualReads is like AllowsUnusual, but only for GET and HEAD.
	OnlyResumable      bool // The route takes only resumable WebSockets. Others go to the HTTP route with the same path.
	HasWildcard        bool // The host of the accept URI has a wildcard.
	NoConventions      bool // The option kz:kaazing.conventions is off.

	// Subpaths reports whether a balancer passes rest, a decoded path below its own, on to the member. If it is nil, no
	// path is passed on.
	Subpaths func(rest []byte) bool
	// ServesRoot reports whether the route serves a request with the given method for exactly Path. If it is nil, the
	// route serves every method there.
	ServesRoot func(method []byte) bool
	// Mount identifies how an http.proxy route maps paths to backend URLs: routes with equal values map them alike. It
	// is empty if that is unknown.
	Mount string

	*Ownership
}

// servesBelow reports whether the route accepts a handshake whose path is the route's own followed by rest.
func (r *MatchCriteria) servesBelow(rest []byte) bool {
	if len(rest) == 0 || string(rest) == "/" || r.Forwards {
		return true
	}
	return r.Subpaths != nil && r.Subpaths(rest)
}

// A Kind is the protocol for which a route is looked up.
type Kind uint8

// The protocols for which a route is looked up.
const (
	KindHTTP      Kind = iota // The request is plain HTTP.
	KindWebSocket             // The request is a WebSocket handshake.
	// KindPlainWebSocket is KindWebSocket for a client that asks for no resumable session. It is only used for lookups,
	// and finds no route with [MatchCriteria].OnlyResumable.
	KindPlainWebSocket
)

// A Router finds routes by the authority and the decoded path of an [http1.Request] (config.md §6.3).
type Router[R Route] interface {
	// Route returns the route that matches the host and path literally, or the zero value. rest is the path after the
	// route's prefix.
	Route(authority, path []byte, kind Kind) (r R, rest []byte)
	// AppendOwners appends the routes that the authority and path would match if they were normalized differently, for
	// example by ignoring case. It reports false if there are too many to check. found is the route that the request
	// has matched, possibly with a longer path or another kind.
	AppendOwners(dst []R, found R, authority, path []byte, kind Kind) (_ []R, ok bool)
}

// Routes is the routing table of one port. It is immutable.
type Routes[R Route] struct {
	Router[R]
	Bridge R // Bridge serves the cross-origin bridge pages of KAAZING's JavaScript client, if there are any.
	// Policies maps each authority to its /clientaccesspolicy.xml. The key "" holds the default.
	Policies map[string]AccessPolicy[R]
	// ACMEResponse returns the response to the ACME HTTP-01 challenge at path, or nil for any other path. All event
	// loops call it. It may be nil.
	ACMEResponse func(path []byte) []byte
	// Confines reports whether a decoded path with dot segments stays within route, however the backend normalizes it.
	// It must be set if a route has ForwardsDots.
	Confines func(route R, authority, path []byte) bool
	// AppendOwnersAt is like [Router.AppendOwners], but for an alternative host or path, such as a forwarded host. The
	// result includes the route that matches literally. It must be set if any route has an [Ownership].
	AppendOwnersAt func(dst []R, own R, host, path []byte, kind Kind, role HostRole) (_ []R, ok bool)
	// UnusedLengths is a filter that saves most requests the lookup for a missing trailing slash. Bit n%64 is set if no
	// route has a path of n bytes that ends in a slash.
	UnusedLengths uint64
	// HasSeveralHosts is set if routes differ by host, so that a forwarded host could match another route than the
	// request's own host does.
	HasSeveralHosts bool
}

// An AccessPolicy is one host's /clientaccesspolicy.xml, which tells browser plug-ins what cross-origin requests are
// allowed.
type AccessPolicy[R Route] struct {
	Body   []byte
	MaxAge int64 // MaxAge is the cache lifetime in seconds. If it is negative, no Cache-Control is sent.
	Routes []R   // Routes are the routes that the file lists.
}

// NewAccessPolicy builds the /clientaccesspolicy.xml that lists the allowed origins of routes for browser plug-ins.
func NewAccessPolicy[R Route](routes []R) AccessPolicy[R] {
	access := make([]origin.Access, len(routes))
	for i, route := range routes {
		r := route.MatchCriteria()
		access[i] = origin.Access{Path: r.Path, Constraints: r.Origins.Constraints}
	}
	body, maxAge, _ := origin.AppendAccessPolicy(nil, access)
	return AccessPolicy[R]{body, maxAge, routes}
}

// Policy returns the access policy file for an authority. It falls back to the longest matching wildcard, and then to
// the default. The Body is empty if there is no file.
func (r *Routes[R]) Policy(authority []byte) AccessPolicy[R] {
	if p, ok := r.Policies[string(authority)]; ok {
		return p
	}
	for domain, ok := http1.CutLabel(authority); ok; domain, ok = http1.CutLabel(domain) {
		if p, ok := r.Policies[http1.WildcardPrefix+string(domain)]; ok {
			return p
		}
	}
	return r.Policies[""]
}

// A Client is the connection on which a request has arrived.
type Client[R Route] interface {
	// IsSecure reports whether the request has arrived at a port whose clients use TLS.
	IsSecure() bool
	// Proxied returns the client's original host and scheme from the forwarding headers. Each is nil unless route
	// trusts the sender to set it.
	Proxied(route R) (host, scheme []byte)
	// IsTrusted reports whether the request comes from a trusted proxy or another cluster member.
	IsTrusted() bool
	// IsRelayed reports whether the request carries a valid signature of the cluster member that has proxied it.
	IsRelayed() bool
	// WantsResumableSession reports whether the request is a handshake that begins or continues a resumable session.
	WantsResumableSession() bool
	// Decoder returns the decoder of the server's extension, or nil.
	Decoder() Decoder[R]
}
