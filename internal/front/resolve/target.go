package resolve

import (
	"bytes"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A Target is what a request asks for. Only the methods of this package write it, and each of them comes before an admission.
// Its slices point into the request's head.
//
//	POST /;get/live/room%31/;e/cbm&x HTTP/1.1     with the accept /live
//
//	Method    GET
//	Path      /live/room1/;e/cbm&x
//	Resource  /live/room1
//	RawPath   /live/room%31
//	Below          /room%31
type Target[R Route] struct {
	Place  Place
	Route  R   // the zero value if nothing is bound
	Owners []R // other routes whose rules hold as well; empty for nearly all requests
	Nearby R   // what the client has probably meant, for PlaceSlash and PlaceNotUpgraded

	Method    []byte // that the client means, even if it had to send another one
	Authority []byte // see [http1.Request]
	Path      []byte // decoded, and without a method in front
	Resource  []byte // Path without the name of a transport or session; the owners are those of this path
	RawPath   []byte // Resource as the client has spelled it
	Below     []byte // what of RawPath follows the route's path

	IsHandshake bool // the request has the headers of one, even if Place is another
	// WrongPath says that Route covers the path, but does not serve it.
	WrongPath bool
	// Unproven says that the client has no right to the method in front of its path (protocol.md §1.8).
	Unproven bool
	// IsOfSession says that [Target.Continue] has replaced the host or the path that the request has named.
	IsOfSession bool
	Fault       *http1.StatusError // of PlaceMalformed

	// The page that the request comes from, for [origin.Request]. Each is nil if the request does not say.
	Origin, XOrigin, OriginParam []byte

	// Of KAAZING's emulations.
	Via      httpxe.Via
	Params   wse.Params
	Emulated wse.Path
	Events   sse.Path

	head            *http1.Request
	client          Client[R]
	routes          *Routes[R]
	traits          Traits // of Route
	kind            Kind   // by which Owners were found
	isOriginClaimed bool   // see [session.Request]
	found           R      // is Route, or the balancer that has chosen that
	otherHosts      hostList
	sessionHost     []byte // at which the session has begun, if the request names another host of the same route
	scratch         []byte
}

// A Place is the kind of thing that a request has found.
type Place uint8

// The places.
const (
	PlaceNone        Place = iota // nothing is bound
	PlaceSite                     // a route that answers HTTP requests, including upgrades
	PlaceHandshake                // a WebSocket service, balancer or tunnel endpoint
	PlaceBalancer                 // a balancer, by plain HTTP
	PlaceEmulation                // below <accept>/;e/
	PlaceCookies                  // below <accept>/;api/
	PlaceEvents                   // an event stream
	PlacePolicy                   // the access policy file
	PlaceProof                    // what a certificate authority asks for
	PlaceServer                   // the server itself, as by OPTIONS *
	PlaceSlash                    // /app for the accept /app/
	PlaceNotUpgraded              // plain HTTP for a WebSocket service
	PlaceWaitProbe                // asks whether a handshake is still pending; see [Target.WaitToken]
	PlaceMalformed                // see Fault
)

// Resolve makes t the target of a request.
func (t *Target[R]) Resolve(head *http1.Request, routes *Routes[R], client Client[R]) {
	t.begin(head, routes, client)
	if t.WaitToken() != nil {
		t.Place = PlaceWaitProbe
		return
	}
	if !t.locateWithoutMethod() {
		t.Path = head.Path
		t.locate()
	}
	if t.Fault = t.fault(); t.Fault == nil && !t.locateNearby() {
		t.applyConventions()
	}
	if t.Fault != nil {
		t.Place = PlaceMalformed
		return
	}
	t.found = t.Route
	t.spell()
	t.findOwners()
}

// ResolveRelayed is Resolve at the cluster port, which has no routes. The relaying member has resolved the client's request.
func (t *Target[R]) ResolveRelayed(head *http1.Request, client Client[R]) {
	t.begin(head, nil, client)
	t.Resource, t.RawPath = head.Path, head.RawPath
}

func (t *Target[R]) begin(head *http1.Request, routes *Routes[R], client Client[R]) {
	owners, hosts, scratch := t.Owners[:0], t.otherHosts[:0], t.scratch
	*t = Target[R]{} // in place: a literal with fields would be built on the stack and then copied
	t.head, t.routes, t.client, t.Owners, t.otherHosts, t.scratch = head, routes, client, owners, hosts, scratch
	t.Method, t.Authority, t.Path = head.Method, head.Authority, head.Path
	t.Origin, _ = head.Header("Origin")
	_, hasKey := head.Header("Sec-WebSocket-Key")
	t.IsHandshake = hasKey || head.IsUpgrade()
}

var errDotSegment = http1.NewStatusError(http.StatusBadRequest, http1.ErrDotSegment)

// fault returns why the request is unfit for its place, or nil.
func (t *Target[R]) fault() *http1.StatusError {
	head, r := t.head, &t.traits
	switch {
	case head.HasDots && (t.Place != PlaceSite || !r.ForwardsDots || t.hasMethodInPath() || !t.isConfined()):
		return errDotSegment
	case head.Odd == nil:
		return nil
	case t.Place == PlaceSite && (r.Passes || r.TakesOdd || r.TakesOddReads && isRead(head.Method) || t.isMissingSlash()):
		return nil
	case t.Place == PlaceHandshake && (r.Forwards || r.Subpaths != nil && r.Subpaths(t.Path[len(r.Path):])):
		return nil
	}
	return head.Odd
}

func isRead(method []byte) bool {
	return string(method) == http.MethodGet || string(method) == http.MethodHead
}

// spell finds Resource in the path as it was sent.
func (t *Target[R]) spell() {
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
	if t.RawPath = raw; len(t.head.RawPath) == len(t.head.Path) && len(raw) >= len(t.traits.Path) { // it has no escapes
		t.Below = raw[len(t.traits.Path):]
	} else {
		t.Below = http1.Below(raw, t.traits.Path)
	}
}

var errEnvelope = http1.NewStatusError(http.StatusBadRequest, errors.New("envelope without a whole request head"))

// Unwrap completes a target whose Via is Enveloped, once its body has arrived. It parses the inner request into e, and returns
// the inner body.
func (t *Target[R]) Unwrap(e *httpxe.Envelope, body []byte) ([]byte, error) {
	n, err := e.Parse(body, t.head.Target, t.head.Minor)
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, errEnvelope
	}
	t.Method = e.Method
	return body[n:], nil
}

// Subpath returns what a balancer passes on of the path below its own: as sent, and with a slash in front. It is empty for
// nothing.
func (t *Target[R]) Subpath() []byte {
	switch r := &t.traits; {
	case r.Subpaths == nil || len(t.Below) == 0 || !r.Subpaths(t.Resource[len(r.Path):]):
		return nil
	case strings.HasSuffix(r.Path, "/"):
		return append([]byte{'/'}, t.Below...)
	}
	return t.Below
}

// ServeAt turns a target at a balancer into that of the local route which the balancer has chosen, as if another member had
// relayed the request there. The owners remain those of the address that the client has asked for.
func (t *Target[R]) ServeAt(local R) {
	subpath, r := t.Subpath(), local.Traits()
	if len(subpath) > 0 {
		t.RawPath = append([]byte(escape(strings.TrimSuffix(r.Path, "/"))), subpath...)
	} else {
		t.RawPath = []byte(escape(r.Path))
	}
	if t.Place == PlaceBalancer {
		if t.Place = PlaceEvents; len(subpath) == 0 { // the backend gets no suffix such as &x=1
			t.Resource = t.Path[:len(t.traits.Path)]
		}
	}
	t.found, t.Route, t.traits, t.Below = t.Route, local, r, http1.Below(t.RawPath, r.Path)
	t.WrongPath = t.Place == PlaceHandshake && !r.servesBelow(subpath)
	t.findOwners()
}

// Continue makes t the target of a request that continues a conversation. It has the conversation's route, owners and path,
// whichever URL the request has named. begun is what [Target.Append] has returned for that conversation, or empty.
func (t *Target[R]) Continue(named *Target[R], route R, owners []R, begun session.Target) {
	*t = *named
	t.Route, t.traits, t.Owners, t.WrongPath = route, route.Traits(), owners, false
	at := location{path: []byte(t.traits.Path)}
	if begun != "" {
		at = locationOf(begun, t.kind)
	}
	t.otherHosts, t.found = at.otherHosts, route
	if proxied, _ := t.client.Proxied(route); route == named.Route && proxied == nil && len(at.authority) > 0 && !bytes.Equal(at.authority, t.Authority) {
		t.sessionHost, t.IsOfSession = at.authority, true
	}
	isSame := bytes.Equal(bytes.TrimSuffix(at.path, slash), bytes.TrimSuffix(named.Resource, slash))
	if none := *new(R); named.found != none && named.found.Traits().IsBalancer { // whose path may be another than that of its services
		isSame = isSame || string(bytes.Trim(named.Below, "/")) == strings.Trim(strings.TrimPrefix(string(at.path), t.traits.Path), "/")
	}
	if !isSame {
		t.Resource, t.RawPath, t.IsOfSession = at.path, []byte(escape(string(at.path))), true
	}
}

var slash = []byte{'/'}

func escape(path string) string { return (&url.URL{Path: path}).EscapedPath() }

// Public returns the host that the client has asked for, and whether it has used TLS. A trusted proxy or another member may
// name both, as far as route believes it.
func (t *Target[R]) Public(route R) (host []byte, secure bool) { return t.public(route, t.Authority) }

// PublicAsSent is Public for a backend, which gets the Host header unchanged.
func (t *Target[R]) PublicAsSent(route R) (host []byte, secure bool) {
	if sent, _ := t.head.Header("Host"); len(sent) > 0 { // an absolute target may come with an empty one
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

// IsSecureScheme reports whether the scheme that a proxy names means TLS. Traefik says wss for a handshake.
func IsSecureScheme(scheme []byte) bool { return http1.IsOneOf(scheme, "https", "wss") }

// Describe gives r the target, for the service.
func (t *Target[R]) Describe(r *session.Request) {
	route := &t.traits
	r.Method, r.Path, r.Below, r.IsOriginClaimed = t.Method, t.RawPath, t.Below, t.isOriginClaimed
	if r.Host, r.Secure = t.Authority, t.client.IsSecure(); route.Passes || route.Forwards {
		r.Host, r.Secure = t.PublicAsSent(t.Route)
	}
	// A site's visit keeps its own without allocating, and most sessions need none.
	if t.Place != PlaceSite && (route.HasWildcard || route.Forwards && len(t.Below) > 0 || len(t.Owners) > 0) {
		r.Target = session.Target(t.Append(nil))
	}
}

// Append appends the [session.Target] by which a reload resolves the request again.
func (t *Target[R]) Append(dst []byte) []byte {
	if dst = append(dst, t.Authority...); len(t.Owners) > 0 {
		dst = append(dst, t.otherHosts...)
	}
	return append(dst, t.Resource...)
}
