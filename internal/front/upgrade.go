package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// upgrade answers an upgrade request for a WebSocket route, with the checks
// of protocol.md §1.7 in their order. The head is p[:n].
func (x *exchange) upgrade(route *Route, rest []byte, r *http1.Request, p []byte, n int) outcome {
	switch {
	case route.Site != nil:
		c := &x.w.call
		c.begin(r, &x.w.res.delivery)
		c.place, c.route = placeWeb, route
		return x.page(c, KindWebSocket, p, n)
	case r.Odd != nil && !route.Forwards:
		return x.odd(r)
	case route.Events:
		return x.nothing()
	}
	if admitted := x.screen(route, r); !admitted {
		return answered
	}
	if route.Meeting != nil && (len(rest) == 0 || string(rest) == "/") {
		return x.meet(route, r, p[n:])
	}
	extended := !route.NoExtended && r.HasToken("Sec-WebSocket-Protocol", wsx.Subprotocol)
	if route.NoPlain && !extended {
		return x.nothing()
	}
	x.w.res.route, x.w.res.carrier = route, session.WebSockets
	if route.Balancer == nil {
		x.w.arrived(x.t, r)
	}
	switch {
	case len(rest) > 0 && string(rest) != "/" && !route.Forwards:
		return x.reject(PathBeyond, route, r, errPath)
	case route.Unbound.Load():
		x.refused(Withdrawn, route, r, nil)
		return x.unavailable()
	}
	cors, ok := x.origin(route, r)
	if !ok {
		return answered
	}
	if route.Balancer != nil {
		if !extended {
			if l, then := x.admit(route, r); l == nil {
				return then
			}
		}
		return x.balance(route, r, cors, p, n, extended)
	}
	if !extended {
		return x.accept(route, r, arrival(r), cors, nil, p[n:])
	}
	if err := wsproto.CheckUpgrade(r); err != nil {
		return x.reject(BadRequest, route, r, err)
	}
	if x.w.closed(route) {
		return x.later(route, r)
	}
	return x.extend(route, r, cors, nil, p[n:])
}

var (
	errPath        = &http1.StatusError{Status: 404, Reason: "WebSocket Upgrade Failure"}
	errSubprotocol = &http1.StatusError{Status: 404, Reason: "WebSocket SubProtocol Not Found"}
)

// reject answers an upgrade that the service of route does not take, with the status
// that err stands for. The connection can be used for another request.
func (x *exchange) reject(why Reason, route *Route, r *http1.Request, err *http1.StatusError) outcome {
	var fault error
	if err.Err != nil { // else the reason says it all
		fault = err
	}
	if err.Status == 426 {
		why = BadVersion
	}
	x.refused(why, route, r, fault)
	x.w.res.Refuse(err)
	return answered
}

// arrival is how the client of r has come to a service.
func arrival(r *http1.Request) session.Arrival {
	if r.HasToken(redirectHeader, "followed") {
		return session.Returns
	}
	if v, _ := r.QueryParam(".kback"); string(v) == "Y" { // a page in a browser sends no header
		return session.Returns
	}
	if _, relayed := r.Header(RelayedClient); relayed {
		return session.Balanced
	}
	return session.Direct
}

// accept completes the handshake and starts the session.
func (x *exchange) accept(route *Route, r *http1.Request, came session.Arrival, cors []http1.Field, cookie, early []byte) outcome {
	l, then := x.admit(route, r)
	if l == nil {
		return then
	}
	if err := wsproto.CheckUpgrade(r); err != nil {
		return x.reject(BadRequest, route, r, err)
	}
	if x.w.closed(route) {
		return x.later(route, r)
	}
	if admitted := x.reserve(route, r, l.Principal); !admitted {
		return answered
	}
	page, _ := r.Header("Origin")
	granted := wsx.Negotiate(r, route.extensions())
	var extension string
	deflate := false
	if route.Compression && !granted.PingPong { // whose text messages travel as they are
		extension, deflate = wsproto.AcceptDeflate(r)
	}
	offered := headers.Offered(r)
	agreed, then, known := x.agree(route, l, r, &wanted{fields: r.Headers(), protocols: offered, page: page, deflate: deflate})
	switch {
	case !known:
		return x.reject(NoSubprotocol, route, r, errSubprotocol)
	case agreed == nil:
		return then
	}
	protocol := agreed.Protocol
	w := x.w
	a := wsproto.Answer{
		Protocol: route.Subprotocols.selected(protocol, offered), Extensions: granted.Lines(),
		Headers: route.handshakeFields(agreed.Fields, cors), SetCookie: cookie, Server: w.server(route), Date: w.Date(),
	}
	if deflate {
		a.Extensions = append(a.Extensions, extension)
	}
	w.Out = a.Append(w.Out[:0], r)
	if v, _ := r.QueryParam(".kl"); string(v) == "Y" {
		w.Out = wsx.AppendContinue(w.Out)
	}
	beat := session.Heartbeat(r)
	if beat != nil {
		w.Out = wsproto.AppendFrame(w.Out, wsproto.OpText, beat)
	}
	x.served(&w.res.delivery, 101, 0, true)
	x.t.Write(w.Out) // leaves when the service knows the client, who would miss messages that come meanwhile

	w.upgrade = session.Upgrade{
		Open:    session.Open{Protocol: protocol, Principal: l.Principal, Roles: l.Roles, Expires: l.Expires, Ticket: l.Ticket, Origin: page, Client: x.t, Begun: agreed.Begun, Fields: r.Headers(), Query: r.RawQuery, Since: session.Position(r)},
		Deflate: deflate, Heartbeat: beat, Mover: session.Mover(r), Extensions: granted, Arrival: came,
	}
	s := w.Accept(x.t, &route.Route, &w.upgrade)
	s.Hold(&x.admission.claim)
	if len(early) > 0 {
		s.HandlerFor(s).Data(early)
	}
	x.leave() // early may stand in a buffer of x
	return ended
}
