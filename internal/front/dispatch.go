package front

import (
	"net/url"
	"path"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// serve gives a request to the carrier that speaks its form: upgrade for a WebSocket handshake, serveSite for a site, and
// collect for the rest. Every carrier calls [exchange.admit] before a service sees anything.
func (x *exchange) serve(req *request) outcome {
	if req.target.IsHandshake {
		x.notePending(req.Head)
	}
	if x.port.FromMembers {
		return x.serveRelayedReturn(req)
	}
	if isProbe(req.Head) && req.target.Place != resolve.PlaceMalformed {
		return x.answerProbe(req)
	}
	switch t := req.target; t.Place {
	case resolve.PlaceSite:
		return x.serveSite(req)
	case resolve.PlaceMalformed:
		x.port.Faults.count(t.Fault)
		x.refused(BadRequest, nil, req, t.Fault)
		return x.refuse(t.Fault)
	case resolve.PlaceServer:
		return x.alive()
	case resolve.PlaceProof:
		return x.prove(t.Path)
	case resolve.PlaceWaitProbe:
		return x.serveWaitProbe(req)
	case resolve.PlaceSlash:
		return x.addSlash(req)
	case resolve.PlaceNotUpgraded:
		return x.notUpgraded(req)
	case resolve.PlaceNone:
		return x.unbound(req)
	case resolve.PlaceEmulation:
		req.carrier = session.Emulations
	case resolve.PlaceEvents:
		req.carrier = session.EventStream
		req.identify()
	case resolve.PlaceBalancer:
		req.identify()
	}
	switch {
	case req.target.Unproven:
		req.close = true
		return x.forbid()
	case req.target.Place == resolve.PlaceHandshake:
		return x.upgrade(req)
	}
	return x.collect(req)
}

// prove answers a certificate authority (RFC 8555 §8.3). No service has a say in it.
func (x *exchange) prove(path []byte) outcome {
	r := &x.w.res
	r.Status, r.Body, r.by = 200, x.port.Routes.Load().Proof(path), byNobody
	r.Add([]byte("Content-Type"), []byte("application/octet-stream"))
	return answered
}

// alive answers "OPTIONS *", which asks whether there is an HTTP server
// (RFC 9110 §9.3.7). Members ask each other so.
func (x *exchange) alive() outcome {
	r := &x.w.res
	r.Status, r.by, r.close = 204, byNobody, true
	return answered
}

// collect reads the body of a plain request that is for no site, unless that is served as it arrives, and dispatches the
// request.
func (x *exchange) collect(req *request) outcome {
	isUpload := req.target.Place == resolve.PlaceEmulation && req.target.Emulated.Kind == wse.Upstream
	if to, ok := x.elsewhere(req); ok {
		return x.moveTo(to, req.raw)
	}
	switch {
	case req.target.Place == resolve.PlaceBalancer && req.source:
		return x.balanceEvents(req)
	case isUpload && req.via != httpxe.Enveloped && req.route.Balancer == nil:
		return x.upstream(req)
	case isUpload && x.w.isBeyondLimit(req):
		return x.delay(req.raw)
	}
	limit := maxContent
	if req.via == httpxe.Enveloped {
		limit = MaxEnvelope
	}
	content, then := x.content(req, limit)
	if content == nil {
		return then
	}
	if req.body = content; req.via == httpxe.Enveloped {
		if err := req.unwrapEnvelope(&x.w.envelope); err != nil {
			x.refused(BadRequest, req.route, req, err)
			return x.refuse(err)
		}
		if s := x.record; s != nil {
			s.Method = s.own(req.Method)
		}
	}
	return x.dispatch(req)
}

// dispatch answers a plain request whose body is there.
func (x *exchange) dispatch(req *request) outcome {
	if req.target.Place == resolve.PlacePolicy {
		return x.policy(req)
	}
	if req.isNewClient() {
		x.w.arrived(x.t, req.Head)
	}
	switch req.target.Place {
	case resolve.PlaceCookies:
		return x.cookies(req)
	case resolve.PlaceBalancer:
		req.form, req.purpose = formPlain, forBalancer
		return x.balancePlain(req, ClientHTTP, nil)
	case resolve.PlaceEvents:
		return x.events(req)
	}
	return x.emulation(req)
}

// isNewClient reports whether req is the first request of a client that has come to a service's own address.
func (req *request) isNewClient() bool {
	if req.route.Balancer != nil || req.balanced {
		return false
	}
	return req.target.Place == resolve.PlaceEvents && !req.target.Events.Session || req.target.Place == resolve.PlaceEmulation && req.target.Emulated.Kind == wse.Create
}

// elsewhere reports whether the request is for a session of another loop.
func (x *exchange) elsewhere(req *request) (loop int, ok bool) {
	switch {
	case req.target.Place == resolve.PlaceEmulation && (req.target.Emulated.Kind == wse.Upstream || req.target.Emulated.Kind == wse.Downstream):
		loop = x.w.Emulation.LoopOf(&req.target.Emulated.ID)
	case req.target.Place == resolve.PlaceEvents && req.target.Events.Session:
		loop = x.w.Emulation.LoopOf(&req.target.Events.ID)
	default:
		return 0, false
	}
	return loop, loop != x.w.Index && x.w.MoveTo != nil && req.route.Balancer == nil
}

// moveTo goes on with the connection, whose unserved bytes are p, on another
// loop.
func (x *exchange) moveTo(loop int, p []byte) outcome {
	x.w.MoveTo(x.t, x.port, loop, p)
	x.recycle()
	return ended
}

// addSlash redirects a request for /app to the accept /app/.
func (x *exchange) addSlash(req *request) outcome {
	to := "./" + url.PathEscape(path.Base(req.target.Nearby.Path)) + "/" // whatever a proxy in front of us has cut off
	if len(req.Query) > 0 {
		to += "?" + string(req.Query)
	}
	status := 308
	if req.isGetOrHead() {
		status = 301
	}
	then := x.deny(status)
	x.w.res.Add([]byte("Location"), []byte(to))
	return then
}

// notUpgraded answers a plain request for the address of a WebSocket service, as a person makes it
// to see whether the gateway is there (RFC 9110 §15.5.22).
func (x *exchange) notUpgraded(req *request) outcome {
	route, authority := req.target.Nearby, req.target.Authority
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
	r.Add([]byte("X-Content-Type-Options"), []byte("nosniff")) // the host is as the client wrote it
	r.Body = []byte("This is a WebSocket endpoint. Try it with a WebSocket client:\n\n  kzfast client " + address + "\n")
	return answered
}
