package front

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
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
	if !route.NoExtended && head.HasToken("Sec-WebSocket-Protocol", wsx.Subprotocol) {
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
		return x.w.extended.accept(x, req, nil)
	}
	return x.accept(req, arrival(head), nil)
}

var (
	errPath        = &http1.StatusError{Status: 404, Reason: "WebSocket Upgrade Failure"}
	errSubprotocol = &http1.StatusError{Status: 404, Reason: "WebSocket SubProtocol Not Found"}
)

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
	negotiated := wsx.Negotiate(head, route.extensions())
	isResumable := req.beginsSocket() && !negotiated.PingPong && negotiated.Idle == 0
	extension, deflate := "", false
	offersDeflate := route.Compression || route.BackendCompression
	if offersDeflate && !negotiated.PingPong { // KAAZING's ping-pong extension needs uncompressed text messages.
		extension, deflate = wsproto.AcceptDeflate(head)
	}
	serviceMayDeflate := !isResumable || route.BackendCompression
	req.Deflate = deflate && serviceMayDeflate
	offered := headers.Offered(head)
	handshake, then := x.negotiateProtocol(req, offered)
	if handshake == nil {
		return then
	}
	if route.BackendCompression && !handshake.Deflate {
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
		Protocol: route.Subprotocols.selected(req.Protocol, offered), Extensions: negotiated.Lines(),
		Headers: req.withRenewed(route.handshakeFields(handshake.Fields, own)), SetCookie: req.cookie, Server: w.server(route), Date: w.Date(),
	}
	if handshake.Cookie != nil {
		a.Headers = append(slices.Clip(a.Headers), http1.Field{Name: []byte("Set-Cookie"), Value: handshake.Cookie})
	}
	if deflate {
		a.Extensions = append(a.Extensions, extension)
	}
	directives, _ := head.QueryParam(".kl")
	wantsDirectives := string(directives) == "Y"
	a.IsKaazing = wantsDirectives || w.options.KaazingReason
	w.Out = a.Append(w.Out[:0], head)
	if wantsDirectives {
		w.Out = wsx.AppendContinue(w.Out)
	}
	beat := websocket.Heartbeat(head)
	if beat != nil && !isResumable {
		w.Out = wsproto.AppendFrame(w.Out, wsproto.OpText, beat)
	}
	x.served(req.delivery, 101, 0, true)
	x.t.Write(w.Out) // Write only queues the 101. The service registers the client before the flush, so the client misses no message.

	req.Since = session.Position(head)
	u := &w.upgrade // Fill it in place: a literal would be built on the stack and then copied.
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
