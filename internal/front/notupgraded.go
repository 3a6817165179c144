package front

import (
	"bytes"
	"net/url"
	"path"
)

// nearby answers a plain request that no service accepts but one could have been meant for. It reports
// false if there is none.
func (x *exchange) nearby(req *request) (then outcome, ok bool) {
	if len(req.Head.Authority) == 0 && string(req.Method) == "OPTIONS" { // a balancer asks whether there is a server
		return x.alive(), true
	}
	if then, ok = x.addSlash(req); !ok {
		then, ok = x.notUpgraded(req)
	}
	return then, ok
}

// addSlash redirects a request for /app to the accept /app/, even if it has found a route with a shorter path.
func (x *exchange) addSlash(req *request) (then outcome, ok bool) {
	if bytes.HasSuffix(req.decodedPath, []byte{'/'}) {
		return answered, false
	}
	x.w.url = append(append(x.w.url[:0], req.decodedPath...), '/')
	route, rest := x.port.Routes.Load().Route(req.Head.Authority, x.w.url, KindHTTP)
	if route == nil || len(rest) > 0 || route.Unbound.Load() {
		return answered, false
	}
	if req.route != nil && !req.isMeantFor(route) {
		return answered, false
	}
	to := "./" + url.PathEscape(path.Base(route.Path)) + "/" // whatever a proxy in front of us has cut off
	if len(req.Head.RawQuery) > 0 {
		to += "?" + string(req.Head.RawQuery)
	}
	status := 308
	if req.isGetOrHead() {
		status = 301
	}
	then = x.deny(status)
	x.w.res.Add([]byte("Location"), []byte(to))
	return then, true
}

// isMeantFor reports whether req should leave its route for one whose path has one more slash than its own. It stays if
// both lead to the same URL, if its client would follow no redirect, or if the other route cannot serve it.
func (req *request) isMeantFor(other *Route) bool {
	switch own := req.route; {
	case len(own.Path) >= len(req.decodedPath), own.Mount != "" && own.Mount == other.Mount:
		return false
	case req.upgrade && (!other.Passes || !req.Head.HasToken("Upgrade", "h2c")): // http.proxy takes h2c for an ordinary request
		return false
	case string(req.Method) == "OPTIONS" && req.Head.Count("Access-Control-Request-Method") > 0:
		return false
	}
	return other.ServesRoot == nil || other.ServesRoot(req.Method)
}

// notUpgraded answers a plain request for the address of a WebSocket service, as a person makes it
// to see whether the gateway is there (RFC 9110 §15.5.22). It reports false if there is no such
// service.
func (x *exchange) notUpgraded(req *request) (then outcome, ok bool) {
	route := exactly(x.port.Routes.Load(), req.Head.Authority, req.decodedPath, KindWebSocket)
	if route == nil || !route.webSocket() || route.Unbound.Load() {
		return answered, false
	}
	x.refused(NotUpgraded, route, req.Head, nil)
	address := "ws://" + string(req.Head.Authority) + route.Path
	switch {
	case len(req.Head.Authority) == 0:
		address = route.Accept
	case x.port.Secure:
		address = "wss" + address[len("ws"):]
	}
	r := &x.w.res
	r.Status, r.by, r.close = 426, byNobody, true
	r.Add([]byte("Connection"), []byte("Upgrade, close"))
	r.Add([]byte("Content-Type"), []byte("text/plain"))
	r.Add([]byte("Upgrade"), []byte("websocket"))
	r.Add([]byte("X-Content-Type-Options"), []byte("nosniff")) // the host is as the client wrote it
	r.Body = []byte("This is a WebSocket endpoint. Try it with a WebSocket client:\n\n  kzfast client " + address + "\n")
	return answered, true
}
