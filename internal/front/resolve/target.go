package resolve

import (
	"bytes"
	"net/http"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// A Target is the result of routing a request: its effective method, host and path, and the route that serves it. Only
// this package modifies it, and the admission rules have to run after every change. Its slices point into the
// request's head.
//
//	POST /;get/live/room%31/;e/cbm&x HTTP/1.1     with the accept /live
//
//	Method    GET
//	Path      /live/room1/;e/cbm&x
//	Resource  /live/room1
//	RawPath   /live/room%31
//	Below          /room%31
type Target[R Route] struct {
	Endpoint Endpoint
	Route    R   // Route is the zero value if no route matches.
	Owners   []R // Owners are the other routes that a backend could match the URL to, whose rules apply too. There are rarely any.
	Intended R   // Intended is the route that the client probably meant, for EndpointMissingSlash and EndpointNotUpgraded.

	Method    []byte // Method is the effective method, after any override in the path or the query.
	Authority []byte // Authority is the request's host and port, as in [http1.Request].
	Path      []byte // Path is the decoded path, without a method prefix.
	Resource  []byte // Resource is Path without a transport or session suffix, such as /;e/cbm.
	RawPath   []byte // RawPath is Resource with the client's original escaping.
	Below     []byte // Below is the part of RawPath that follows the route's path.

	IsHandshake bool // IsHandshake is set if the request has upgrade headers, whatever it is routed to.
	// WrongPath is set if the path lies below Route's path, but Route does not serve it.
	WrongPath bool
	// Unproven is set if the path has a method prefix, but the request lacks the origin headers that permit one
	// (protocol.md §1.8).
	Unproven bool
	// IsOfSession is set if [Target.Continue] has replaced the request's host or path with that of the resumed session.
	IsOfSession bool
	Fault       *http1.StatusError // Fault is the error to respond with if Endpoint is EndpointMalformed.

	// The origins named by the Origin header, the X-Origin header and the query. Each is nil if it is absent.
	Origin, XOrigin, OriginParam []byte

	Overrides Overrides // Overrides is what the [Decoder] has found in the request.
	Envelope  Envelope  // Envelope is nil until [Target.Unwrap] has found the real request in the body.
	Events    sse.Path

	head            *http1.Request
	client          Client[R]
	routes          *Routes[R]
	criteria        MatchCriteria // criteria caches Route.MatchCriteria().
	kind            Kind          // kind is the protocol for which the routes in Owners were looked up.
	isOriginClaimed bool          // No browser has vouched for the origin. See distrustEmbedded.
	isDecoded       bool          // The route honors query tokens.
	found           R             // found is the route that the URL matched: Route, or the balancer that has chosen Route.
	otherHosts      hostList
	// sessionHost is the host at which a resumed session began, if the request names another host of its route.
	sessionHost []byte
	scratch     []byte
}

// An Endpoint is the kind of endpoint that a request has been routed to.
type Endpoint uint8

// The kinds of endpoint to which a request can be routed.
const (
	EndpointNone          Endpoint = iota // No route matches.
	EndpointHandler                       // The route serves HTTP requests, including upgrades.
	EndpointHandshake                     // The request is a handshake at a WebSocket service, balancer or tunnel endpoint.
	EndpointBalancer                      // The request is plain HTTP at a balancer.
	EndpointEmulation                     // The request is for WebSocket emulation, below <accept>/;e/.
	EndpointCookies                       // The request is for the cookie helper, below <accept>/;api/.
	EndpointEvents                        // The request is for an event stream.
	EndpointPolicy                        // The request is for /clientaccesspolicy.xml.
	EndpointACMEChallenge                 // The request is an ACME HTTP-01 challenge.
	EndpointServer                        // The request is for the server itself, as with OPTIONS *.
	EndpointMissingSlash                  // The path lacks a trailing slash, such as /app for the route /app/.
	EndpointNotUpgraded                   // The request is plain HTTP at a WebSocket service.
	EndpointWaitProbe                     // The request asks whether a handshake is still pending. See [Target.WaitToken].
	EndpointMalformed                     // The request is invalid, and Target.Fault says why.
)

// Resolve routes the request head, and overwrites t with the result.
func (t *Target[R]) Resolve(head *http1.Request, routes *Routes[R], client Client[R]) {
	t.begin(head, routes, client)
	if t.WaitToken() != nil {
		t.Endpoint = EndpointWaitProbe
		return
	}
	if !t.locateWithoutMethod() {
		t.Path = head.Path
		t.locate()
	}
	t.Fault = t.fault()
	if t.Fault == nil && !t.locateIntended() {
		t.applyConventions()
	}
	if t.Fault != nil {
		t.Endpoint = EndpointMalformed
		return
	}
	t.found = t.Route
	t.setRawPath()
	t.findOwners()
}

// ResolveRelayed fills in t from a request that another cluster member has proxied to the cluster port. It looks up no
// route, because that member has already routed the request.
func (t *Target[R]) ResolveRelayed(head *http1.Request, client Client[R]) {
	t.begin(head, nil, client)
	t.Resource, t.RawPath = head.Path, head.RawPath
}

func (t *Target[R]) begin(head *http1.Request, routes *Routes[R], client Client[R]) {
	owners, hosts, scratch := t.Owners[:0], t.otherHosts[:0], t.scratch
	*t = Target[R]{} // Fill it in place: a literal with fields would be built on the stack and then copied.
	t.head, t.routes, t.client, t.Owners, t.otherHosts, t.scratch = head, routes, client, owners, hosts, scratch
	t.Method, t.Authority, t.Path = head.Method, head.Authority, head.Path
	t.Origin, _ = head.Header("Origin")
	_, hasKey := head.Header("Sec-WebSocket-Key")
	t.IsHandshake = hasKey || head.IsUpgrade()
}

var errDotSegment = http1.NewStatusError(http.StatusBadRequest, http1.ErrDotSegment)

// fault returns an error if the request has dot segments, or an unusual method or path, that its route does not
// accept.
func (t *Target[R]) fault() *http1.StatusError {
	head, r := t.head, &t.criteria
	if head.HasDots {
		mayForwardDots := t.Endpoint == EndpointHandler && r.ForwardsDots && !t.hasMethodInPath()
		if !mayForwardDots || !t.isConfined() {
			return errDotSegment
		}
	}
	if head.Odd == nil {
		return nil
	}
	hasUnknownMethod := head.Odd.Status == http.StatusNotImplemented
	isAccepted := false
	switch t.Endpoint {
	case EndpointHandler:
		isAccepted = r.IsHTTPProxy || r.AllowsUnusual || r.AllowsUnusualReads && isRead(head.Method) || t.isMissingSlash()
	case EndpointHandshake:
		isAccepted = r.Forwards || r.passesSubpath(t.Path)
	case EndpointBalancer:
		isAccepted = hasUnknownMethod || r.passesSubpath(t.Path)
	case EndpointNone:
		isAccepted = hasUnknownMethod && t.isMissingSlash()
	}
	if isAccepted {
		return nil
	}
	return head.Odd
}

// passesSubpath reports whether the route is a balancer that passes the part of path below its own on to the member.
func (r *MatchCriteria) passesSubpath(path []byte) bool {
	return r.Subpaths != nil && r.Subpaths(path[len(r.Path):])
}

func isRead(method []byte) bool {
	return string(method) == http.MethodGet || string(method) == http.MethodHead
}

// setRawPath sets RawPath and Below, by finding Resource in the escaped path that the client has sent.
func (t *Target[R]) setRawPath() {
	if t.Resource == nil {
		t.Resource = t.Path
	}
	raw := t.head.RawPath
	if t.hasMethodInPath() {
		raw = http1.Below(raw, t.head.Path[:len(t.head.Path)-len(t.Path)])
	}
	if len(t.Resource) < len(t.Path) {
		raw = raw[:len(raw)-len(http1.Below(raw, t.Resource))]
	}
	t.RawPath = raw
	if len(t.head.RawPath) == len(t.head.Path) && len(raw) >= len(t.criteria.Path) {
		// The path has no escapes, so offsets are the same in both forms.
		t.Below = raw[len(t.criteria.Path):]
	} else {
		t.Below = http1.Below(raw, t.criteria.Path)
	}
}

// Subpath returns the part of the path below a balancer's own that is passed on to the member. The result is still
// escaped, and is empty or starts with a slash.
func (t *Target[R]) Subpath() []byte {
	switch r := &t.criteria; {
	case r.Subpaths == nil || len(t.Below) == 0 || !r.Subpaths(t.Resource[len(r.Path):]):
		return nil
	case strings.HasSuffix(r.Path, "/"):
		return append([]byte{'/'}, t.Below...)
	}
	return t.Below
}

// RerouteToLocal rewrites t from a balancer's route to the route local, when the balancer has chosen this gateway
// itself. Other routes whose access rules apply are still looked up by the URL that the client has requested.
func (t *Target[R]) RerouteToLocal(local R) {
	subpath, r := t.Subpath(), local.MatchCriteria()
	if len(subpath) > 0 {
		t.RawPath = append([]byte(escape(strings.TrimSuffix(r.Path, "/"))), subpath...)
	} else {
		t.RawPath = []byte(escape(r.Path))
	}
	if t.Endpoint == EndpointBalancer {
		t.Endpoint = EndpointEvents
		if len(subpath) == 0 { // Strip any KAAZING path suffix, such as &x=1, which is not meant for the backend.
			t.Resource = t.Path[:len(t.criteria.Path)]
		}
	}
	t.found, t.Route, t.criteria, t.Below = t.Route, local, r, http1.Below(t.RawPath, r.Path)
	t.WrongPath = t.Endpoint == EndpointHandshake && !r.servesBelow(subpath)
	t.findOwners()
}

// Continue routes a request that resumes a session, so that the session's access rules are checked. It sets t to a copy
// of named, the request's own routing result, with the session's route and path. owners are the other routes whose
// rules apply to the session. begun is its original host and path from [Target.Append], or empty.
func (t *Target[R]) Continue(named *Target[R], route R, owners []R, begun session.Target) {
	*t = *named
	t.Route, t.criteria, t.Owners, t.WrongPath = route, route.MatchCriteria(), owners, false
	at := location{path: []byte(t.criteria.Path)}
	if begun != "" {
		at = locationOf(begun, t.kind)
	}
	t.otherHosts, t.found = at.otherHosts, route
	if proxied, _ := t.client.Proxied(route); route == named.Route && proxied == nil && len(at.authority) > 0 && !bytes.Equal(at.authority, t.Authority) {
		t.sessionHost, t.IsOfSession = at.authority, true
	}
	isSame := bytes.Equal(bytes.TrimSuffix(at.path, slash), bytes.TrimSuffix(named.Resource, slash))
	if none := *new(R); named.found != none && named.found.MatchCriteria().IsBalancer {
		// A balancer's path may differ from its services' paths, so compare only what follows them.
		isSame = isSame || string(bytes.Trim(named.Below, "/")) == strings.Trim(strings.TrimPrefix(string(at.path), t.criteria.Path), "/")
	}
	if !isSame {
		t.Resource, t.RawPath, t.IsOfSession = at.path, []byte(escape(string(at.path))), true
	}
}

var slash = []byte{'/'}

func escape(path string) string { return (&url.URL{Path: path}).EscapedPath() }

// Public returns the host that the client has requested, and whether it has used TLS. Both come from the forwarding
// headers if route trusts the proxy or member that has sent them.
func (t *Target[R]) Public(route R) (host []byte, secure bool) { return t.public(route, t.Authority) }

// RawPublicHost returns the host that the client has requested, and whether it has used TLS. Unlike [Target.Public], it
// does not normalize the Host header, because backends get it unchanged.
func (t *Target[R]) RawPublicHost(route R) (host []byte, secure bool) {
	if sent, _ := t.head.Header("Host"); len(sent) > 0 { // A request with an absolute URL may have an empty Host header.
		return t.public(route, sent)
	}
	return t.Public(route)
}

func (t *Target[R]) public(route R, own []byte) (host []byte, secure bool) {
	host, scheme := t.client.Proxied(route)
	if host == nil {
		host = own
	}
	if scheme == nil {
		return host, t.client.IsSecure()
	}
	return host, IsSecureScheme(scheme)
}

// IsSecureScheme reports whether a scheme from a forwarding header implies TLS. Traefik sends wss for a handshake.
func IsSecureScheme(scheme []byte) bool { return http1.IsOneOf(scheme, "https", "wss") }

// Describe copies the method, host and path into r, which is the service's view of the request.
func (t *Target[R]) Describe(r *session.Request) {
	route := &t.criteria
	r.Method, r.Path, r.Subpath, r.IsOriginClaimed = t.Method, t.RawPath, t.Below, t.isOriginClaimed
	r.Host, r.Secure = t.Authority, t.client.IsSecure()
	if route.IsHTTPProxy || route.Forwards {
		r.Host, r.Secure = t.RawPublicHost(t.Route)
	}
	// r.Target costs an allocation, so it is set only if a reload will need it. Requests for HTTP handlers store their
	// own copy.
	if t.Endpoint == EndpointHandler {
		return
	}
	forwardsSubpath := route.Forwards && len(t.Below) > 0
	if route.HasWildcard || forwardsSubpath || len(t.Owners) > 0 {
		r.Target = session.Target(t.Append(nil))
	}
}

// Append encodes the host and path as a [session.Target] and appends it to dst. A reload uses it to route the session
// again.
func (t *Target[R]) Append(dst []byte) []byte {
	dst = append(dst, t.Authority...)
	if len(t.Owners) > 0 {
		dst = append(dst, t.otherHosts...)
	}
	return append(dst, t.Resource...)
}
