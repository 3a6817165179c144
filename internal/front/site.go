package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

// serveSite runs the access checks on a request for an HTTP handler, such as the proxy or the file server, and passes
// it on. That includes upgrade requests, which are proxied as bytes.
func (x *exchange) serveSite(req *request) outcome {
	if holds := x.w.options.Holding; x.w.holding.Load() && holds != nil && holds(x.t) {
		return x.delay(req.raw)
	}
	if req.target.IsHandshake && x.w.mayResumeAt(req.route) {
		// A resumable WebSocket may still exist after a reload has left only the HTTP handler at this path.
		req.form, req.carrier, req.resume = formHandshake, session.WebSockets, resume.ParseHandshake(req.Head)
		if then, ok := x.serveReturn(req); ok {
			return then
		}
	}
	if req.route.Balanced && req.Head.IsUpgrade() {
		// Only upgrades are reported to the balancers. A report holds few arrivals, and plain requests would displace redirected clients.
		x.w.reportArrival(x.t, req.Head)
	}
	req.form, req.purpose = formSite, forResponse
	if req.Head.IsUpgrade() {
		req.purpose = forSession
	}
	req.carrier = session.Requests
	if !req.route.Admin {
		req.detectEventSource()
	}
	if req.purpose == forResponse && x.w.mayResumeAt(req.route) && req.route.IsHTTPProxy {
		req.resume = resume.ParseRequest(req.Head)
		if then, ok := x.serveReturn(req); ok {
			return then
		}
	}
	if then, ok := x.admit(req); !ok {
		return then
	}
	if req.route.Resumption != nil {
		m, state := resume.MCPSessionOf(req.Head, req.resume.Intent, req.route.Resumption), &x.admission.returns
		if m != 0 && !state.displacedListener && x.w.mcpListeners().displace(m, state, x.waker()) {
			x.state, x.admission.mayHalfClose = stateAwaitingLogin, true
			x.t.SetTimeout(loginTimeout)
			return waits
		}
		req.hideResumption()
	}
	return x.startVisit(req)
}

// startVisit passes a request to its route's HTTP handler after the access checks. If the handler responds
// asynchronously, the outcome tells the caller to stop serving, although the connection stays open. Completing the
// response restarts the request loop, perhaps before this call returns.
func (x *exchange) startVisit(req *request) outcome {
	v := x.beginVisit(req)
	v.terms.Read(req.Head, req.resume.Intent, req.Principal, req.route.Resumption)
	if len(req.grants) > 0 { // The headers are edited only now, because v.terms needs the credentials as the client has sent them.
		req.Fields = x.applyOwners(req, req.Head.Headers())
		req.Head.SetHeaders(req.Fields)
	}
	v.terms.DecodesGzip, v.terms.FollowsRedirect = req.resume.DecodesGzip, req.resume.FollowsRedirect
	v.expiry = req.accessDeadline()
	return x.runVisit(v, req, x.w.visitSite(req.route, v))
}

// runVisit continues serving req after the initial call to the HTTP handler, which has returned the given request
// handler, or nil if its response is complete. It either finishes the response or starts forwarding the request body.
func (x *exchange) runVisit(v *visit, req *request, visitor httpsite.Visitor) outcome {
	v.request = nil
	switch {
	case v.call == callAnswered, v.call == callActive && visitor == nil:
		x.visit = nil
		v.finishWithReply()
		v.endCall()
		return answered
	case v.call == callActive:
		v.visitor = visitor
	default: // The handler has already ended or aborted the response.
		v.visitor = httpsite.NoVisitor{}
	}
	if x.visit == v {
		v.forwardEarly(req)
	}
	v.endCall()
	return ended
}

// forwardEarly gives the handler the part of the body that arrived with the request head, and buffers any pipelined
// input.
func (v *visit) forwardEarly(req *request) {
	v.own()
	x, raw, headLen, canRetry := v.x, req.raw, req.headLen, req.CanRetry()
	rest := v.forwardBody(raw[headLen:])
	if x.visit != v {
		return
	}
	v.watchLogin()
	if canRetry {
		v.retryLen, rest = headLen, raw
	}
	x.park(rest)
	v.hasEarlyBytes = false
	if x.halfClosed && v.bodyDone {
		v.onHalfClose()
	}
}

// beginVisit sets up the per-request state that an HTTP handler needs to serve req. The caller must call the handler,
// and then [exchange.runVisit].
func (x *exchange) beginVisit(req *request) *visit {
	w, route, head := x.w, req.route, req.Head
	v := w.takeVisit()
	v.x, v.request, v.user, v.delivery = x, &req.Request, req.Principal, *req.delivery
	x.visit, v.visitor = v, httpsite.NoVisitor{}
	v.beginCall()
	v.target, v.maxBody = req.target.Append(v.target), maxBodyOf(route, req.owners)
	v.body, v.http10, v.wantsUpgrade = http1.BodyOf(head), head.Minor == 0, req.purpose == forSession
	v.close = head.Close && !(v.http10 && head.HasToken("Connection", "keep-alive"))
	if v.wantsUpgrade {
		v.frames.signals = signalsOf(head)
	}
	if req.source && route.IsHTTPProxy && route.Resumption == nil {
		v.inner = innerSessionOfSource(head)
	}
	v.hasEarlyBytes = len(req.early()) > 0
	v.countsBytes, v.addsLastEventID = req.resume.Intent == resume.BeginBytes, req.addsLastEventID
	if w.dry != nil {
		v.Entry = w.Unlisted(&route.Route)
		return v
	}
	if route.Admin || req.purpose == forReturn {
		// Admin requests must not hold up a drain, and a resumed stream is already listed as a session.
		v.Entry = w.Unlisted(&route.Route)
	} else {
		w.Add(v, &route.Route, session.Requests)
		w.SetUser(v, req.Principal)
		w.SetOwners(v, req.Owners)
	}
	if req.Origin != nil && v.IsListed() && req.isForeign() { // Remember the origin, because a reload may disallow it.
		w.ComesFrom(v, req.Origin)
	}
	if route.Compresses {
		v.negotiateCompression(req)
	}
	v.Hold(&x.admission.claim)
	v.startPacing()
	if route.Options.Tune != nil {
		route.Tune(x.t)
	}
	return v
}

// visitSite passes the request to the route's HTTP handler, or to the [DryRun] if there is one. It returns the request
// handler for further events.
func (w *Worker) visitSite(route *Route, v *visit) httpsite.Visitor {
	if w.dry != nil {
		return w.dry.Visit(route, v)
	}
	return route.Site.Visit(v)
}
