package resolve

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
)

// A Route is one accept URI of a service. Its zero value stands for no route.
type Route interface {
	comparable
	Traits() Traits
}

// Traits are the properties of a route that decide which requests are its own.
type Traits struct {
	Path    string // of the accept URI
	Origins *origin.Policy

	IsSite      bool // it answers plain HTTP requests
	IsBalancer  bool
	IsEvents    bool // it serves event streams
	IsWebSocket bool // the accept URI is ws or wss
	IsAdmin     bool // it is the Command Center
	IsWithdrawn bool // it is not offered for now

	Passes        bool // it is an http.proxy
	Forwards      bool // it forwards handshakes, with the path below its own
	ForwardsDots  bool // it forwards the dot segments that [Routes].Confines allows
	TakesOdd      bool // it serves the requests that have [http1.Request].Odd
	TakesOddReads bool // the same for GET and HEAD only
	OnlyResumable bool // other WebSockets belong to the site with the same path
	HasWildcard   bool // in its host
	NoEmulated    bool // it has no emulated WebSockets
	NoConventions bool // kz:kaazing.conventions is off

	// Subpaths reports whether a balancer passes a decoded path below its own on to the member; nil for none.
	Subpaths func(rest []byte) bool
	// ServesRoot reports whether a request with that method for Path itself would be served; nil stands for true.
	ServesRoot func(method []byte) bool
	// Mount is the same for two http.proxy routes that send any one path to the same URL; "" if that is not known.
	Mount string

	*Ownership
}

// servesBelow reports whether a handshake may have rest behind the route's path.
func (r *Traits) servesBelow(rest []byte) bool {
	return len(rest) == 0 || string(rest) == "/" || r.Forwards || r.Subpaths != nil && r.Subpaths(rest)
}

// A Kind is the protocol for which a route is looked up.
type Kind uint8

// The kinds.
const (
	KindHTTP      Kind = iota // plain HTTP
	KindWebSocket             // an upgrade request of RFC 6455
	// KindPlainWebSocket is KindWebSocket for a client that asks for no resumable session. It is only used for lookups, and
	// finds no route with [Traits].OnlyResumable.
	KindPlainWebSocket
)

// A Router finds routes by the authority and the decoded path of an [http1.Request] (config.md §6.3).
type Router[R Route] interface {
	// Route returns the route of the path as it is written, and what follows the route's own path.
	Route(authority, path []byte, kind Kind) (r R, rest []byte)
	// AppendOwners appends the routes to which the authority and the path belong in other readings. It reports false if
	// these are too many to check. found is the route of the request, whose path may have been longer and whose kind another.
	AppendOwners(dst []R, found R, authority, path []byte, kind Kind) (_ []R, ok bool)
}

// Routes is what can be reached through one port. It is immutable.
type Routes[R Route] struct {
	Router[R]
	Bridge R // serves the bridge pages of KAAZING's JavaScript client, if there are any
	// Policies are the access policy files by authority; "" is for those without their own.
	Policies map[string]AccessPolicy[R]
	// Proof returns what a certificate authority that asks for path is to be told, and nil for all other paths. It is
	// called on every loop, and may be nil.
	Proof func(path []byte) []byte
	// Confines reports whether a decoded path with dot segments stays within route, however its backend reads it. It is needed
	// if a route has ForwardsDots.
	Confines func(route R, authority, path []byte) bool
	// AppendOwnersAt is [Router.AppendOwners] for another host or path than those by which own was found. It includes the route
	// of the path as it is written. It is needed if a route has an [Ownership].
	AppendOwnersAt func(dst []R, own R, host, path []byte, kind Kind, role HostRole) (_ []R, ok bool)
	// UnusedLengths has bit n%64 set if no route's path ends in a slash and has n bytes. It saves most requests a lookup.
	UnusedLengths uint64
	// HasSeveralHosts says that a forwarded host can name another route than the request's own host does.
	HasSeveralHosts bool
}

// An AccessPolicy is the file /clientaccesspolicy.xml of one authority.
type AccessPolicy[R Route] struct {
	Body   []byte
	MaxAge int64 // seconds; negative for none
	Routes []R   // that it lists
}

// NewAccessPolicy returns the file that lists the allowed origins of routes.
func NewAccessPolicy[R Route](routes []R) AccessPolicy[R] {
	access := make([]origin.Access, len(routes))
	for i, route := range routes {
		r := route.Traits()
		access[i] = origin.Access{Path: r.Path, Constraints: r.Origins.Constraints}
	}
	body, maxAge, _ := origin.AppendAccessPolicy(nil, access)
	return AccessPolicy[R]{body, maxAge, routes}
}

// Policy returns the file of an authority, or else that of the longest wildcard, or of any host. Its Body is empty if there
// is none.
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
	// IsSecure reports whether the port is one for TLS.
	IsSecure() bool
	// Proxied returns the host and the scheme that a trusted proxy or another member names for route. Each may be nil.
	Proxied(route R) (host, scheme []byte)
	// IsTrusted reports whether a trusted proxy has sent the request, or IsRelayed holds.
	IsTrusted() bool
	// IsRelayed reports whether another member has signed that it relays the request.
	IsRelayed() bool
	// WantsSession reports whether the request is a handshake that begins or continues a resumable session.
	WantsSession() bool
}
