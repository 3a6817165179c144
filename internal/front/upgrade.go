package front

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// upgrade serves a WebSocket handshake at a WebSocket service, a balancer or a reverse tunnel endpoint. Handshakes at
// an HTTP proxy go to serveHTTP instead.
func (x *exchange) upgrade(req *request) outcome {
	route, head := req.route, req.Head
	req.form, req.carrier = formHandshake, session.WebSockets
	if x.w.mayResumeAt(route) && route.Rendezvous == nil {
		req.resume = resume.ParseHandshake(head)
		if then, ok := x.serveResume(req); ok {
			return then
		}
	}
	req.setSessionPurpose()
	if isNested(x.w, route, head) {
		req.form = formOuter
	}
	if req.purpose == forSession {
		x.w.reportArrival(x.t, head)
	}
	if then, ok := x.admit(req); !ok {
		return then
	}
	switch {
	case req.purpose == forTunnel:
		return rendezvous{x.w, route.Rendezvous}.accept(x, req)
	case req.purpose == forBalancer:
		return x.balance(req)
	case req.form == formOuter:
		return x.w.extension.Upgrade((*Request)(req), nil)
	}
	return x.accept(req, arrival(head), nil)
}

var errPath = &http1.StatusError{Status: 404, Reason: "WebSocket Upgrade Failure"}

// ErrSubprotocol refuses a client that offers none of the service's subprotocols.
var ErrSubprotocol = &http1.StatusError{Status: 404, Reason: "WebSocket SubProtocol Not Found"}

// arrival returns whether the client of r has come directly, through a relay, or by a redirect from a balancer to
// which it would reconnect.
func arrival(r *http1.Request) session.Arrival {
	if r.HasToken(redirectHeader, "followed") {
		return session.Returns
	}
	if v, _ := r.QueryParam(".kback"); string(v) == "Y" { // Browsers cannot add headers to a handshake, so they use the query.
		return session.Returns
	}
	if IsRelayed(r) {
		return session.Balanced
	}
	return session.Direct
}

// accept completes the handshake of an admitted client and starts the session. location is this member's own URI if a
// balancer serves the client instead of redirecting it, and is otherwise empty.
func (x *exchange) accept(req *request, how session.Arrival, location []byte) outcome {
	w, route, head := x.w, req.route, req.Head
	negotiated := websocket.Negotiate(head, &route.Route)
	isResumable := req.beginsSocket() && !negotiated.PingPong && negotiated.Idle == 0
	// KAAZING's ping-pong extension needs uncompressed text messages.
	mayDeflate := (route.Compression || route.BackendCompression) && !negotiated.PingPong
	terms, deflate := wsproto.DeflateTerms{}, false
	if mayDeflate {
		terms, deflate = offerDeflate(req, x.handshake, isResumable)
	}
	offered := headers.Offered(head)
	handshake, then := x.negotiateProtocol(req, offered)
	if handshake == nil {
		return then
	}
	beat, u := websocket.Heartbeat(head), &w.upgrade // Fill u in place: a literal would be built on the stack and then copied.
	u.Terms = wsproto.DeflateTerms{}
	switch {
	case handshake.Terms != nil:
		terms, deflate, req.Deflate = *handshake.Terms, true, true
		// The gateway reads and removes heartbeats. A server may always forbid the client's context (RFC 7692 §7.1.1.2).
		terms.ClientContext = terms.ClientContext && beat == nil
		u.Terms = terms
	case route.BackendCompression && !handshake.Deflate:
		deflate, req.Deflate = false, false
	}
	own := req.cors
	if len(location) > 0 {
		own = append(slices.Clip(own), http1.Field{Name: nameOfMember, Value: location})
	}
	if isResumable {
		own = append(slices.Clip(own), req.resumeField())
	}
	a := wsproto.Answer{
		Protocol: route.Subprotocols.Selected(req.Protocol, offered), Extensions: negotiated.Lines(),
		Headers: req.withRenewed(route.handshakeFields(handshake.Fields, own)), SetCookie: req.cookie, Server: w.server(route), Date: w.Date(),
	}
	if handshake.Cookie != nil {
		a.Headers = append(slices.Clip(a.Headers), http1.Field{Name: []byte("Set-Cookie"), Value: handshake.Cookie})
	}
	if deflate {
		a.Extensions = append(a.Extensions, terms.String())
	}
	directives, _ := head.QueryParam(".kl")
	wantsDirectives := string(directives) == "Y"
	a.IsKaazing = wantsDirectives || w.options.KaazingReason
	w.Out = a.Append(w.Out[:0], head)
	if wantsDirectives {
		w.Out = websocket.AppendGreeting(w.Out)
	}
	if beat != nil && !isResumable {
		w.Out = wsproto.AppendFrame(w.Out, wsproto.OpText, beat)
	}
	x.served(req.delivery, 101, 0, true)
	x.t.Write(w.Out) // Write only queues the 101. The service registers the client before the flush, so the client misses no message.

	req.Since = session.Position(head)
	u.Request, u.Heartbeat, u.MoveToken, u.Extensions, u.Arrival = req.Request, beat, session.MoveToken(head), negotiated, how
	u.Progress, u.LinkDeflate = websocket.WantsProgress(head), isResumable && deflate
	early := req.early()
	var handler session.Handler
	if isResumable {
		x.t.SetTimeout(0)
		credentials := resume.Credentials{}.Append(head, req.Principal, &route.Resumption.Credentials).WithResponse(req.withRenewed(handshake.Fields), &route.Resumption.Credentials)
		s, link := w.resumable.AcceptSocket(x.t, &route.Route, route.Resumption, &req.resume, u)
		s.Hold(&x.admission.claim)
		s.Bind(credentials)
		handler = link
	} else {
		s := websocket.Accept(w.Worker, x.t, &route.Route, u)
		s.Hold(&x.admission.claim)
		handler = s.HandlerFor(s)
	}
	if len(early) > 0 {
		handler.Data(early)
	}
	x.recycle() // Recycle last, because early may point into a buffer of x.
	return ended
}

// offerDeflate notes in req which compression a backend may be offered. It returns the terms on which the gateway would
// accept the client's offer by itself, and whether it can. pending is the handshake that a backend has got, or nil.
func offerDeflate(req *request, pending *backendHandshake, isResumable bool) (terms wsproto.DeflateTerms, ok bool) {
	route := req.route
	offer, ok := wsproto.AcceptDeflate(req.Head)
	terms = offer.Answer()
	req.Deflate = ok && (!isResumable || route.BackendCompression)
	switch {
	case isResumable:
	case route.Forwards:
		if isAsked := pending != nil && pending.route == route; !isAsked {
			req.DeflateOffer = wsproto.DeflateOffers(req.Head)
		}
	case route.Handshake != nil && offer.ServerContext:
		// The client is accepted before its backend responds. Allow the context that some backends keep despite the offer.
		terms.ServerContext, req.DeflateOffer = true, wsproto.IndependentDeflate
	}
	return terms, ok
}
