package front

import (
	"net/url"
	"path"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/session"
)

// An upgrader is an HTTP connection as seen by a protocol handler that writes the handshake response itself. The
// handler calls served to count and log the response. Then it calls recycle if it has taken over the transport, and
// otherwise end to close the connection.
type upgrader interface {
	served(d *delivery, status, bytes int, begins bool)
	recycle()
	end()
}

// serve dispatches a routed request: a WebSocket handshake to [exchange.upgrade], a request for an HTTP handler to
// [exchange.serveHTTP], one for a reserved path to the [Extension], and the rest to [exchange.bufferAndDispatch]. Each
// runs the access checks before a service sees the request.
func (x *exchange) serve(req *request) outcome {
	if req.target.IsHandshake {
		x.notePending(req.Head)
	}
	if x.port.FromMembers {
		r := newResumeAttempt(x.w, x, req)
		return r.serveRelayed()
	}
	if isProbe(req.Head) && req.target.Endpoint != resolve.EndpointMalformed {
		return x.serveProbe(req)
	}
	switch t := req.target; t.Endpoint {
	case resolve.EndpointHandler:
		return x.serveHTTP(req)
	case resolve.EndpointMalformed:
		x.port.Faults.count(t.Fault)
		x.refused(BadRequest, nil, req, t.Fault)
		return x.w.res.refuse(t.Fault)
	case resolve.EndpointServer:
		return x.w.res.serveServerOptions()
	case resolve.EndpointACMEChallenge:
		return x.w.res.serveACMEChallenge(x.port.Routes.Load().ACMEResponse(t.Path))
	case resolve.EndpointWaitProbe:
		return x.serveWaitProbe(req)
	case resolve.EndpointMissingSlash:
		return x.w.res.addSlash(req)
	case resolve.EndpointNotUpgraded:
		return x.notUpgraded(req)
	case resolve.EndpointNone:
		return x.unbound(req)
	case resolve.EndpointEmulation:
		req.carrier = session.Emulations
	case resolve.EndpointEvents:
		req.carrier = session.EventStream
		req.detectEventSource()
	case resolve.EndpointBalancer:
		req.detectEventSource()
	}
	switch {
	case req.target.Unproven:
		req.close = true
		return x.w.res.forbid()
	case req.target.Endpoint == resolve.EndpointHandshake:
		return x.upgrade(req)
	case req.target.Endpoint == resolve.EndpointEmulation, req.target.Endpoint == resolve.EndpointCookies:
		return x.w.extension.Serve((*Request)(req))
	}
	return x.bufferAndDispatch(req)
}

// serveACMEChallenge responds to an ACME HTTP-01 challenge (RFC 8555 §8.3). No service's rules apply to it.
func (r *response) serveACMEChallenge(proof []byte) outcome {
	r.Status, r.Body, r.by = 200, proof, byNobody
	r.Add([]byte("Content-Type"), []byte("application/octet-stream"))
	return answered
}

// serveServerOptions responds to "OPTIONS *" (RFC 9110 §9.3.7), which members use to check each other's health.
func (r *response) serveServerOptions() outcome {
	r.Status, r.by, r.close = 204, byNobody, true
	return answered
}

// bufferAndDispatch reads the whole request body into memory, and then dispatches the request. It is not used for
// WebSocket handshakes or for HTTP handlers such as the proxy.
func (x *exchange) bufferAndDispatch(req *request) outcome {
	t := req.target
	if t.Endpoint == resolve.EndpointEvents && t.Events.Session {
		if loop := x.w.Streams.LoopOf(&t.Events.ID); mustMove(x.w, req, loop) {
			return x.moveTo(loop, req.raw)
		}
	}
	switch {
	case t.Endpoint != resolve.EndpointBalancer:
	case req.source:
		return x.balanceEvents(req)
	case x.bodyUnread && !t.Overrides.IsEnveloped && (req.Head.Chunked || req.Head.ContentLength > maxContent):
		return x.dispatch(req) // A redirect needs no body. The client sends it again to the member.
	}
	if then, ok := x.readBody(req); !ok {
		return then
	}
	return x.dispatch(req)
}

// readBody sets req.body, and unwraps the request in it if it is an envelope. If it reports false, the body is
// incomplete or has been refused.
func (x *exchange) readBody(req *request) (then outcome, ok bool) {
	t, limit := req.target, maxContent
	if t.Overrides.IsEnveloped {
		limit = MaxEnvelope
	}
	if req.body, then = x.content(req, limit); req.body == nil || !t.Overrides.IsEnveloped {
		return then, req.body != nil
	}
	var err error
	if req.body, err = t.Unwrap(req.body); err != nil {
		x.refused(BadRequest, req.route, req, err)
		return x.w.res.refuse(err), false
	}
	req.setTarget(t)
	if s := x.record; s != nil {
		s.Method = s.own(req.Method)
	}
	return answered, true
}

// dispatch serves a plain HTTP request whose body has been buffered.
func (x *exchange) dispatch(req *request) outcome {
	switch req.target.Endpoint {
	case resolve.EndpointPolicy:
		return x.serveAccessPolicy(req)
	case resolve.EndpointBalancer:
		return x.balancePlain(req)
	}
	if !req.balanced && !req.target.Events.Session {
		x.w.reportArrival(x.t, req.Head)
	}
	r := eventRequest{w: x.w, conn: x, req: req}
	return r.serve()
}

// mustMove reports whether the connection of req has to move to the given event loop, which has the request's session.
func mustMove(w *Worker, req *request, loop int) bool {
	return loop != w.Index && w.MoveTo != nil && req.route.Balancer == nil
}

// moveTo hands the connection and its unserved input p over to another event loop.
func (x *exchange) moveTo(loop int, p []byte) outcome {
	x.w.MoveTo(x.t, x.port, loop, p)
	x.recycle()
	return ended
}

// addSlash redirects a request for /app to the route /app/.
func (r *response) addSlash(req *request) outcome {
	// A relative URL works even if a proxy in front has stripped a path prefix.
	to := "./" + url.PathEscape(path.Base(req.target.Intended.Path)) + "/"
	if len(req.Query) > 0 {
		to += "?" + string(req.Query)
	}
	status := 308
	if req.isGetOrHead() {
		status = 301
	}
	then := r.deny(status)
	r.Add([]byte("Location"), []byte(to))
	return then
}

// notUpgraded responds with 426 and a hint to a plain HTTP request for a WebSocket service (RFC 9110 §15.5.22). People
// send such requests to see whether the gateway is up.
func (x *exchange) notUpgraded(req *request) outcome {
	route, authority := req.target.Intended, req.target.Authority
	x.refused(NotUpgraded, route, req, nil)
	address := "ws://" + string(authority) + route.Path
	switch {
	case len(authority) == 0:
		address = route.Accept
	case x.port.Secure:
		address = "wss" + address[len("ws"):]
	}
	r := &x.w.res
	r.Status, r.by, r.close = 426, byNobody, true
	r.Add([]byte("Connection"), []byte("Upgrade, close"))
	r.Add([]byte("Content-Type"), []byte("text/plain"))
	r.Add([]byte("Upgrade"), []byte("websocket"))
	r.Add([]byte("X-Content-Type-Options"), []byte("nosniff")) // The body echoes the client's Host header.
	r.Body = []byte("This is a WebSocket endpoint. Try it with a WebSocket client:\n\n  kzfast client " + address + "\n")
	return answered
}
