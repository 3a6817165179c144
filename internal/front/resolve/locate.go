package resolve

import (
	"bytes"
	"net/http"

	"github.com/kzfast/kzfast/internal/session"
)

// WaitToken returns the token of a wait probe, a request that asks whether a handshake is still pending. It returns
// nil for other requests. Both the path and the query have to match, so that applications can still use the path.
func (t *Target[R]) WaitToken() []byte {
	token, ok := bytes.CutPrefix(t.head.RawQuery, []byte(".kwait="))
	if !ok || !session.IsClientToken(token) || !bytes.HasSuffix(t.head.Path, []byte("/;a/wait")) ||
		string(t.head.Method) != http.MethodGet || t.IsHandshake || t.head.HasBody() {
		return nil
	}
	return token
}

// locate looks up t.Path in the routing table, and stores the route and the kind of endpoint in t (protocol.md §1.2).
func (t *Target[R]) locate() {
	var none R
	t.Endpoint, t.Route, t.criteria, t.WrongPath = EndpointNone, none, MatchCriteria{}, false
	if t.IsHandshake && t.locateHandshake() {
		return
	}
	switch {
	case string(t.Path) == "*":
		t.Endpoint = EndpointServer
	case t.routes.ACMEResponse != nil && t.routes.ACMEResponse(t.Path) != nil:
		t.Endpoint = EndpointACMEChallenge
	case t.locateReserved():
	case !t.route(t.Path, KindHTTP):
	case t.criteria.IsBalancer:
		t.Endpoint = EndpointBalancer
	case t.criteria.IsEvents:
		t.Endpoint = EndpointEvents
	case t.criteria.HasHandler:
		t.Endpoint = EndpointHandler
	default:
		t.Route, t.criteria = none, MatchCriteria{}
	}
}

// route looks up path, stores the matching route in t, and reports whether there is one.
func (t *Target[R]) route(path []byte, kind Kind) (found bool) {
	var none R
	route, _ := t.routes.Route(t.Authority, path, kind)
	if route != none {
		t.Route, t.criteria = route, route.MatchCriteria()
	}
	return route != none
}

// locateHandshake looks up the route of a WebSocket handshake. It reports false if the request has to be routed as
// plain HTTP.
func (t *Target[R]) locateHandshake() bool {
	var none R
	found := t.route(t.Path, KindWebSocket)
	if found && t.criteria.OnlyResumable && !t.client.WantsResumableSession() {
		found = t.route(t.Path, KindPlainWebSocket)
	}
	switch r := &t.criteria; {
	case !found, r.IsEvents && !r.HasHandler:
		t.Route, t.criteria = none, MatchCriteria{}
	case r.HasHandler:
		t.Endpoint = EndpointHandler
	default:
		t.Endpoint, t.WrongPath = EndpointHandshake, !r.servesBelow(t.Path[len(r.Path):])
	}
	return found
}

// servingRoute returns the route that would serve a handshake for path. It includes routes that currently take no new
// clients, because their existing sessions continue.
func (t *Target[R]) servingRoute(path []byte, kind Kind) (R, MatchCriteria) {
	var none R
	if route, rest := t.routes.Route(t.Authority, path, kind); route != none {
		if r := route.MatchCriteria(); r.servesBelow(rest) {
			return route, r
		}
	}
	return none, MatchCriteria{}
}

// locateIntended detects near misses, such as a missing trailing slash or plain HTTP at a WebSocket service, and sets
// t.Endpoint and t.Intended for them. It reports true if no route will serve the request.
func (t *Target[R]) locateIntended() bool {
	var none R
	switch {
	case t.Endpoint == EndpointHandshake, t.Endpoint == EndpointACMEChallenge, t.Endpoint == EndpointServer:
		return false
	case t.Endpoint == EndpointNone && len(t.Authority) == 0 && string(t.Method) == http.MethodOptions:
		// An OPTIONS request without a host is a load balancer's health check.
		t.Endpoint = EndpointServer
	case t.isMissingSlash():
		t.Endpoint = EndpointMissingSlash
	case t.Endpoint != EndpointNone:
		return false
	default:
		if route, r := t.servingRoute(t.Path, KindWebSocket); route != none && r.IsWebSocket && !r.IsWithdrawn {
			t.Endpoint, t.Intended = EndpointNotUpgraded, route
		}
	}
	return true
}

// isMissingSlash reports whether a request for /app is meant for the route /app/, even if it matches a route with a
// shorter path. If so, it stores the intended route in t.Intended.
func (t *Target[R]) isMissingSlash() bool {
	if t.routes.UnusedLengths>>((len(t.Path)+len(slash))%64)&1 != 0 || bytes.HasSuffix(t.Path, slash) {
		return false
	}
	var none R
	t.scratch = append(append(t.scratch[:0], t.Path...), '/')
	route, rest := t.routes.Route(t.Authority, t.scratch, KindHTTP)
	if route == none || len(rest) > 0 {
		return false
	}
	other := route.MatchCriteria()
	if other.IsWithdrawn {
		return false
	}
	if t.Route != none && !t.isMeantFor(&other) {
		return false
	}
	t.Intended = route
	return true
}

// isMeantFor reports whether the request should be redirected to other, whose path is the request's plus a slash. It
// should not if both routes lead to the same backend URL, if the client follows no redirects, or if other cannot serve
// it.
func (t *Target[R]) isMeantFor(other *MatchCriteria) bool {
	// The HTTP proxy ignores an upgrade to h2c, and serves it as an ordinary request.
	isOrdinaryUpgrade := t.IsHandshake && other.IsHTTPProxy && t.head.HasToken("Upgrade", "h2c")
	switch own, head := &t.criteria, t.head; {
	case len(own.Path) >= len(t.Path), own.Mount != "" && own.Mount == other.Mount:
		return false
	case t.IsHandshake && head.Minor > 0 && !isOrdinaryUpgrade:
		return false
	case string(t.Method) == http.MethodOptions && head.Count("Access-Control-Request-Method") > 0:
		return false
	}
	return other.ServesRoot == nil || other.ServesRoot(t.Method)
}
