package front

import (
	"cmp"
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

// An opening is what the gateway has decided about an admitted WebSocket handshake. Together with the backend's
// response, it is all that the 101 and the new session need, so a client that waits for its backend is not parsed and
// admitted a second time.
type opening struct {
	session.Upgrade
	acceptance  wsproto.Acceptance
	ownTerms    wsproto.DeflateTerms // ownTerms are the terms on which the gateway would accept compression by itself.
	deflates    bool                 // The client has offered compression that the gateway can accept.
	noProtocol  string               // noProtocol is the subprotocol to name in the 101 if none is chosen.
	location    []byte               // location is as for [exchange.accept].
	cookie      []byte               // cookie is the balancer's Set-Cookie value, or empty.
	word        []byte               // word is the token of a client that begins a resumable session, and otherwise nil.
	credentials resume.Credentials   // credentials are those to which a resumable session is bound.
	isKaazing   bool                 // The client wants the greeting of KAAZING Gateway, by the query .kl=Y.
}

// accept completes the handshake of an admitted client and starts the session, at once or when the backend has accepted
// the handshake. location is this member's own URI if a balancer serves the client instead of redirecting it, and is
// otherwise empty.
func (x *exchange) accept(req *request, how session.Arrival, location []byte) outcome {
	route, head := req.route, req.Head
	negotiated := websocket.Negotiate(head, &route.Route)
	isResumable := req.beginsSocket() && !negotiated.PingPong && negotiated.Idle == 0
	terms, deflates := wsproto.DeflateTerms{}, false
	if (route.Compression || route.BackendCompression) && !negotiated.PingPong { // That extension needs uncompressed text messages.
		terms, deflates = offerDeflate(req, isResumable)
	}
	offered := headers.Offered(head)
	response, then := x.negotiateProtocol(req, offered)
	if response == nil && then != waits {
		return then
	}
	o := &x.w.opening
	if response == nil {
		o = &x.handshake.opening
	}
	// Fill o in place: a literal would be built on the stack and then copied.
	o.Request, o.Extensions, o.Arrival = req.Request, negotiated, how
	o.Since, o.Heartbeat, o.MoveToken, o.Progress = session.Position(head), websocket.Heartbeat(head), session.MoveToken(head), websocket.WantsProgress(head)
	o.acceptance, o.ownTerms, o.deflates = wsproto.AcceptanceOf(head), terms, deflates
	o.noProtocol, o.location, o.cookie = route.Subprotocols.Selected("", offered), location, req.cookie
	directives, _ := head.QueryParam(".kl")
	o.isKaazing, o.word, o.credentials = string(directives) == "Y", nil, nil
	if isResumable {
		o.word, o.credentials = req.resume.Word, resume.Credentials{}.Append(head, req.Principal, &route.Resumption.Credentials)
	}
	if response == nil {
		x.handshake.keepOpening(req.headLen)
		return waits
	}
	o.open(x, req.delivery, response, req.early())
	return ended
}

// open sends the 101 to the client of x, and starts its session. response is the backend's, or stands in for it. early
// is the input that follows the request head.
func (o *opening) open(x *exchange, d *delivery, response *session.HandshakeResponse, early []byte) {
	w, route := x.w, d.route
	o.Protocol, o.Begun = response.Protocol, response.Begun
	extension := o.settleDeflate(route, response)
	o.render(w, d, response, extension)
	x.served(d, 101, 0, true)
	x.t.Write(w.Out) // Write only queues the 101. The service registers the client before the flush, so the client misses no message.

	var handler session.Handler
	if o.word != nil {
		x.t.SetTimeout(0)
		credentials := o.credentials.WithResponse(d.withRenewed(response.Fields), &route.Resumption.Credentials)
		s, link := w.resumable.AcceptSocket(x.t, &route.Route, route.Resumption, &resume.Request{Intent: resume.BeginSocket, Word: o.word}, &o.Upgrade)
		s.Hold(&x.admission.claim)
		s.Bind(credentials)
		handler = link
	} else {
		s := websocket.Accept(w.Worker, x.t, &route.Route, &o.Upgrade)
		s.Hold(&x.admission.claim)
		handler = s.HandlerFor(s)
	}
	if len(early) > 0 {
		handler.Data(early)
	}
	x.recycle() // Recycle last, because early may point into a buffer of x.
}

// settleDeflate sets the session's compression, now that the backend's choice is known. It returns the element of
// Sec-WebSocket-Extensions that accepts the client's offer, or "".
func (o *opening) settleDeflate(route *Route, response *session.HandshakeResponse) (extension string) {
	terms, deflates := o.ownTerms, o.deflates
	o.Terms = wsproto.DeflateTerms{}
	switch {
	case response.Terms != nil:
		terms, deflates, o.Deflate = *response.Terms, true, true
		// The gateway reads and removes heartbeats. A server may always forbid the client's context (RFC 7692 §7.1.1.2).
		terms.ClientContext = terms.ClientContext && o.Heartbeat == nil
		o.Terms = terms
	case route.BackendCompression && !response.Deflate:
		deflates, o.Deflate = false, false
	}
	o.LinkDeflate = o.word != nil && deflates
	if !deflates {
		return ""
	}
	return terms.String()
}

// render writes the 101 into w.Out, with the gateway's first messages.
func (o *opening) render(w *Worker, d *delivery, response *session.HandshakeResponse, deflateExtension string) {
	own := d.cors
	if len(o.location) > 0 {
		own = append(slices.Clip(own), http1.Field{Name: nameOfMember, Value: o.location})
	}
	if o.word != nil {
		own = append(slices.Clip(own), resumeField(o.word))
	}
	a := wsproto.Answer{
		Protocol: cmp.Or(o.Protocol, o.noProtocol), Extensions: o.Extensions.Lines(), IsKaazing: o.isKaazing || w.options.KaazingReason,
		Headers: d.withRenewed(d.route.handshakeFields(response.Fields, own)), SetCookie: o.cookie, Server: w.server(d.route), Date: w.Date(),
	}
	if response.Cookie != nil {
		a.Headers = append(slices.Clip(a.Headers), http1.Field{Name: []byte("Set-Cookie"), Value: response.Cookie})
	}
	if deflateExtension != "" {
		a.Extensions = append(a.Extensions, deflateExtension)
	}
	w.Out = a.AppendFor(w.Out[:0], &o.acceptance)
	if o.isKaazing {
		w.Out = websocket.AppendGreeting(w.Out)
	}
	if o.Heartbeat != nil && o.word == nil {
		w.Out = wsproto.AppendFrame(w.Out, wsproto.OpText, o.Heartbeat)
	}
}

// offerDeflate notes in req which compression a backend may be offered. It returns the terms on which the gateway would
// accept the client's offer by itself, and whether it can.
func offerDeflate(req *request, isResumable bool) (terms wsproto.DeflateTerms, ok bool) {
	route := req.route
	offer, ok := wsproto.AcceptDeflate(req.Head)
	terms = offer.Answer()
	req.Deflate = ok && (!isResumable || route.BackendCompression)
	switch {
	case isResumable:
	case route.Forwards:
		req.DeflateOffer = wsproto.DeflateOffers(req.Head)
	case route.Handshake != nil && offer.ServerContext:
		// The client is accepted before its backend responds. Allow the context that some backends keep despite the offer.
		terms.ServerContext, req.DeflateOffer = true, wsproto.IndependentDeflate
	}
	return terms, ok
}
