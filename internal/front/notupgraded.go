package front

import (
	"net/url"
	"path"
)

// nearby answers a plain request that no service accepts but one could have been meant for. It reports
// false if there is none.
func (x *exchange) nearby(c *call) (then outcome, ok bool) {
	if len(c.r.Authority) == 0 && string(c.method) == "OPTIONS" { // a balancer asks whether there is a server
		return x.alive(), true
	}
	if then, ok = x.addSlash(c); !ok {
		then, ok = x.notUpgraded(c)
	}
	return then, ok
}

// addSlash leads to the page /app/ who asks for /app.
func (x *exchange) addSlash(c *call) (then outcome, ok bool) {
	below := append(append(make([]byte, 0, len(c.path)+1), c.path...), '/')
	route, rest := x.port.Routes.Load().Route(c.r.Authority, below, KindHTTP)
	if route == nil || len(rest) > 0 || route.Unbound.Load() {
		return answered, false
	}
	to := "./" + url.PathEscape(path.Base(route.Path)) + "/" // whatever a proxy in front of us has cut off
	if len(c.r.RawQuery) > 0 {
		to += "?" + string(c.r.RawQuery)
	}
	status := 308
	if string(c.method) == "GET" || string(c.method) == "HEAD" {
		status = 301
	}
	then = x.deny(status)
	x.w.res.Add([]byte("Location"), []byte(to))
	return then, true
}

// notUpgraded answers a plain request for the address of a WebSocket service, as a person makes it
// to see whether the gateway is there (RFC 9110 §15.5.22). It reports false if there is no such
// service.
func (x *exchange) notUpgraded(c *call) (then outcome, ok bool) {
	route := exactly(x.port.Routes.Load(), c.r.Authority, c.path, KindWebSocket)
	if route == nil || !route.webSocket() || route.Unbound.Load() {
		return answered, false
	}
	x.refused(NotUpgraded, route, c.r, nil)
	address := "ws://" + string(c.r.Authority) + route.Path
	switch {
	case len(c.r.Authority) == 0:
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
