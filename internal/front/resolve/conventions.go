package resolve

import (
	"bytes"
	"errors"
	"net/http"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// KAAZING's clients work around browser limits by conventions, such as naming the method in the path or the origin in
// X-Origin. These decide a request's route and what its access checks see, so this file applies them, unless the service
// has turned kz:kaazing.conventions off. What they say in the query or in an envelope, a [Decoder] reports.

var methods = map[string][]byte{
	"GET": []byte("GET"), "POST": []byte("POST"), "PUT": []byte("PUT"),
	"DELETE": []byte("DELETE"), "OPTIONS": []byte("OPTIONS"), "HEAD": []byte("HEAD"),
}

// opaqueOrigin is the Origin header that a browser sends for a page that has no origin, such as a sandboxed frame.
var opaqueOrigin = []byte("null")

func (t *Target[R]) hasMethodInPath() bool { return len(t.Path) < len(t.head.Path) }

// locateWithoutMethod routes a path such as /;post/echo by the part after its method prefix (protocol.md §1.8). It
// reports false if the path has no such prefix, or has to be taken literally.
func (t *Target[R]) locateWithoutMethod() bool {
	name, path, found := origin.ParseMethodPath(t.head.Path)
	if !found {
		return false
	}
	t.Path = path
	t.locate()
	_, _, isUnescaped := origin.ParseMethodPath(t.head.RawPath)
	switch {
	case t.criteria.NoConventions, t.Endpoint == EndpointNone && !t.hasConventions(t.head.Path):
		return false
	case t.Endpoint != EndpointHandler:
	case !isUnescaped || !t.allowsMethodOverride(methods[name]):
		return false
	}
	xOrigin, _ := t.head.Header("X-Origin")
	t.Unproven = !origin.Proven(t.head.Headers(), xOrigin)
	t.setMethod(methods[name])
	return true
}

// allowsMethodOverride reports whether a request for an HTTP handler may use a method override. The admin interface
// allows none. A cross-origin request may not use one if the backend handles CORS, because the backend's preflight
// response has approved only the original method.
func (t *Target[R]) allowsMethodOverride(method []byte) bool {
	page := origin.Request{Origin: t.originFor(method), Host: t.Authority, Secure: t.client.IsSecure()}
	if t.criteria.IsAdmin {
		return false
	}
	return !t.criteria.Origins.Open || !t.criteria.Origins.Foreign(&page)
}

// originFor returns the Origin that a browser would have sent if it had really used method. Browsers send none with a
// same-origin GET, so a page could otherwise use DNS rebinding and a method override to write without an origin check.
func (t *Target[R]) originFor(method []byte) []byte {
	if t.Origin == nil && t.turnsReadIntoWrite(method) && t.criteria.Origins.MayBeRebound(t.Authority, t.client.IsSecure()) {
		return append([]byte("http://"), t.Authority...)
	}
	return t.Origin
}

func (t *Target[R]) turnsReadIntoWrite(method []byte) bool {
	return string(t.head.Method) == http.MethodGet && !isRead(method)
}

// setMethod applies a method override from the path or the query. It never changes HEAD to another method or the
// reverse for an HTTP handler, because the method on the wire decides whether the response has a body. A handshake
// stays a GET.
func (t *Target[R]) setMethod(method []byte) {
	switch {
	case t.Endpoint == EndpointHandshake, t.Endpoint == EndpointHandler && string(t.head.Method) == http.MethodHead:
	case t.Endpoint == EndpointHandler && string(method) == http.MethodHead:
		t.Method = methods[http.MethodGet]
	default:
		t.Method = method
	}
}

const policyPath = "/clientaccesspolicy.xml"

// locateReserved routes the special paths of KAAZING's protocols, such as /;e/ and /;api/. It reports false for any
// other path (protocol.md §0).
func (t *Target[R]) locateReserved() bool {
	var none R
	i := bytes.Index(t.Path, []byte("/;"))
	service, name := t.Path[:i+1], t.Path[min(i+2, len(t.Path)):]
	switch {
	case string(t.Path) == policyPath && len(t.routes.Policy(t.Authority).Body) > 0:
		t.Endpoint = EndpointPolicy
	case len(t.Path) == 1 && asksForBridge(t.head.RawQuery) && (t.routes.Bridge != none || t.hasConventions(t.Path)):
		if t.routes.Bridge != none {
			t.Endpoint, t.Route, t.criteria = EndpointHandler, t.routes.Bridge, t.routes.Bridge.MatchCriteria()
		}
	case i < 0:
		return false
	case bytes.HasPrefix(name, []byte("e/")):
		route, r := t.servingRoute(service, KindWebSocket)
		takesWebSockets := r.IsWebSocket || r.IsBalancer
		if route == none || !takesWebSockets || r.NoConventions || !t.isClaimed(route, EndpointEmulation) {
			return false
		}
		t.Endpoint, t.Route, t.criteria = EndpointEmulation, route, r
	case bytes.HasPrefix(name, []byte("api/")):
		route, r := t.servingRoute(service, KindWebSocket)
		if route == none {
			route, r = t.servingRoute(service, KindHTTP)
		}
		if route == none || r.IsWithdrawn || r.NoConventions || !t.isClaimed(route, EndpointCookies) {
			return false
		}
		t.Endpoint, t.Route, t.criteria = EndpointCookies, route, r
	default: // KAAZING reserves these paths for revalidating a login, which no service offers.
		isReserved := bytes.HasPrefix(name, []byte("a/")) || bytes.HasPrefix(name, []byte("ae/")) || bytes.HasPrefix(name, []byte("ar/"))
		return isReserved && t.hasConventions(t.Path)
	}
	return true
}

// hasConventions reports whether KAAZING's conventions apply to path. They do unless its HTTP route has turned them
// off.
func (t *Target[R]) hasConventions(path []byte) bool {
	var none R
	route, _ := t.routes.Route(t.Authority, path, KindHTTP)
	return route == none || !route.MatchCriteria().NoConventions
}

// asksForBridge reports whether a query on "/" requests a helper page that KAAZING's JavaScript client uses for
// cross-origin requests (protocol.md §1.9).
func asksForBridge(query []byte) bool {
	return bytes.HasPrefix(query, []byte(".kr=")) || bytes.Contains(query, []byte("&.kr="))
}

// applyConventions decodes KAAZING's overrides in the query, the headers and the path suffix, once the route is known.
func (t *Target[R]) applyConventions() {
	if t.Endpoint == EndpointEvents {
		t.readEventsPath()
	}
	switch {
	case t.criteria.NoConventions:
		t.applyBridgeOrigin()
	case t.Endpoint == EndpointHandler && !t.criteria.IsAdmin:
		t.applyToHandler()
	case t.Endpoint != EndpointHandler && t.Endpoint != EndpointHandshake && t.Endpoint != EndpointACMEChallenge && t.Endpoint != EndpointServer:
		t.applyToEmulation()
	}
}

// applyBridgeOrigin honors X-Origin even at a service without conventions, if the gateway serves KAAZING's cross-origin
// bridge pages. These make requests on behalf of any site, which would otherwise look like same-origin requests.
func (t *Target[R]) applyBridgeOrigin() {
	if t.criteria.Origins.Bridged && !bytes.Equal(t.Origin, opaqueOrigin) {
		t.XOrigin, _ = t.head.Header("X-Origin")
	}
}

func (t *Target[R]) applyToHandler() {
	if len(t.head.RawQuery) > 0 {
		t.decode() // Ignore invalid tokens: the query belongs to the application, which may use any values.
	}
	xOrigin, has := t.head.Header("X-Origin")
	if !has {
		return
	}
	method := t.Method
	if t.Overrides.Method != "" && !t.hasMethodInPath() {
		method = methods[t.Overrides.Method]
	}
	if !t.allowsMethodOverride(method) {
		if !bytes.Equal(t.Origin, opaqueOrigin) { // Record X-Origin, or other routes could take the request for same-origin.
			t.XOrigin = xOrigin
		}
		return
	}
	t.XOrigin = xOrigin
	if !bytes.Equal(method, t.head.Method) && origin.IsPrivileged(xOrigin) {
		t.XOrigin = opaqueOrigin // Only KAAZING's Java client may claim a privileged origin, and never at a plain HTTP service.
	}
	t.Origin = t.originFor(method)
	t.setMethod(method)
}

var errQuery = http1.NewStatusError(http.StatusBadRequest, errors.New("query token out of range"))

func (t *Target[R]) applyToEmulation() {
	if !t.decode() {
		t.Fault = errQuery
		return
	}
	if t.Endpoint == EndpointEmulation {
		t.Resource = t.Path[:max(bytes.Index(t.Path, []byte("/;e/")), len(t.criteria.Path))]
	}
	if t.Overrides.Method != "" {
		t.setMethod(methods[t.Overrides.Method])
	}
	t.XOrigin, _ = t.head.Header("X-Origin")
	t.distrustEmbedded()
}

// distrustEmbedded marks the origin as unverified if any page could have made the request through an image or a frame.
// Such a request has the user's cookies but no Origin header, and the backend would trust the origin in the forwarded
// handshake.
func (t *Target[R]) distrustEmbedded() {
	head := t.head
	if !t.criteria.Forwards || t.Origin != nil || t.XOrigin != nil || !isRead(head.Method) || head.Count("X-WebSocket-Version") > 0 {
		return
	}
	mode, _ := head.Header("Sec-Fetch-Mode")
	if t.Overrides.OpensSession && http1.IsOneOf(mode, "no-cors", "navigate") {
		t.OriginParam = opaqueOrigin
	} else {
		t.isOriginClaimed = true
	}
}

// readEventsPath separates the service of an event stream from its session and parameters (protocol.md §7).
func (t *Target[R]) readEventsPath() {
	events, ok := sse.ParsePath(t.Path)
	t.Events, t.Resource = events, t.Path[:max(len(events.Service), len(t.criteria.Path))]
	isService := ok && bytes.Equal(bytes.TrimSuffix(events.Service, slash), bytes.TrimSuffix([]byte(t.criteria.Path), slash))
	hasForbiddenParams := t.criteria.NoConventions && bytes.ContainsAny(t.Path[len(t.Resource):], "&?")
	t.WrongPath = !isService || hasForbiddenParams
}
