package front

import (
	"net/url"
	"path"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An admitter is a connection that can run the access checks on its request; see [exchange.admit].
//
// The handlers of the less common protocols see an [exchange] only through small interfaces such as this one. They take
// the client's transport, port and admission state from the request.
type admitter interface {
	admit(req *request) (then outcome, ok bool)
}

// An upgrader is an HTTP connection as seen by a protocol handler that writes the handshake response itself. The
// handler calls served to count and log the response. Then it calls recycle if it has taken over the transport, and
// otherwise end to close the connection.
type upgrader interface {
	served(d *delivery, status, bytes int, begins bool)
	recycle()
	end()
}

// A streamer is an HTTP connection that can open a session without an upgrade, and carry its streaming response. Event
// streams and emulated WebSockets use it.
type streamer interface {
	admitter
	negotiateProtocol(req *request, offered []byte) (*session.HandshakeResponse, outcome)
	release(req *request, n int, beginsSession bool)
}

// serve dispatches a routed request: a WebSocket handshake to [exchange.upgrade], a request for an HTTP handler to
// [exchange.serveHTTP], and the rest to [exchange.bufferAndDispatch]. Each runs the access checks before a service sees
// the request.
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
// WebSocket handshakes or for HTTP handlers such as the proxy. Uploads of emulated WebSockets are streamed instead.
func (x *exchange) bufferAndDispatch(req *request) outcome {
	isUpload := req.target.Endpoint == resolve.EndpointEmulation && req.target.Emulated.Kind == wse.Upstream
	if to, ok := x.w.otherLoopOf(req); ok {
		return x.moveTo(to, req.raw)
	}
	switch {
	case req.target.Endpoint == resolve.EndpointBalancer && req.source:
		return x.balanceEvents(req)
	case x.bodyUnread && req.target.Endpoint == resolve.EndpointBalancer && req.via != httpxe.Enveloped &&
		(req.Head.Chunked || req.Head.ContentLength > maxContent):
		return x.dispatch(req) // A redirect needs no body. The client sends it again to the member.
	case isUpload && req.via != httpxe.Enveloped && req.route.Balancer == nil:
		return x.w.wse.upstream(x, req)
	case isUpload && x.w.wse.isBeyondLimit(req):
		return x.delay(req.raw)
	}
	limit := maxContent
	if req.via == httpxe.Enveloped {
		limit = MaxEnvelope
	}
	body, then := x.content(req, limit)
	if body == nil {
		return then
	}
	req.body = body
	if req.via == httpxe.Enveloped {
		if err := req.unwrapEnvelope(&x.w.envelope); err != nil {
			x.refused(BadRequest, req.route, req, err)
			return x.w.res.refuse(err)
		}
		if s := x.record; s != nil {
			s.Method = s.own(req.Method)
		}
	}
	return x.dispatch(req)
}

// dispatch serves a plain HTTP request whose body has been buffered.
func (x *exchange) dispatch(req *request) outcome {
	if req.target.Endpoint == resolve.EndpointPolicy {
		return x.serveAccessPolicy(req)
	}
	if req.isNewClient() {
		x.w.reportArrival(x.t, req.Head)
	}
	switch req.target.Endpoint {
	case resolve.EndpointCookies:
		return x.w.wse.cookies(x, req)
	case resolve.EndpointBalancer:
		req.form, req.purpose = formPlain, forBalancer
		return x.balancePlain(req, ClientHTTP, nil)
	case resolve.EndpointEvents:
		r := eventRequest{w: x.w, conn: x, req: req}
		return r.serve()
	}
	return x.w.wse.serve(x, req)
}

// isNewClient reports whether req is the first request of a client that has connected directly to a service's URI,
// rather than to a load balancer's.
func (req *request) isNewClient() bool {
	if req.route.Balancer != nil || req.balanced {
		return false
	}
	if req.target.Endpoint == resolve.EndpointEvents {
		return !req.target.Events.Session
	}
	return req.target.Endpoint == resolve.EndpointEmulation && req.target.Emulated.Kind == wse.Create
}

// otherLoopOf returns the event loop that holds the emulated WebSocket or event stream named in req. ok reports whether
// the connection has to move there.
func (w *Worker) otherLoopOf(req *request) (loop int, ok bool) {
	isDataURL := req.target.Emulated.Kind == wse.Upstream || req.target.Emulated.Kind == wse.Downstream
	switch {
	case req.target.Endpoint == resolve.EndpointEmulation && isDataURL:
		loop = w.Emulation.LoopOf(&req.target.Emulated.ID)
	case req.target.Endpoint == resolve.EndpointEvents && req.target.Events.Session:
		loop = w.Emulation.LoopOf(&req.target.Events.ID)
	default:
		return 0, false
	}
	return loop, loop != w.Index && w.MoveTo != nil && req.route.Balancer == nil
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
