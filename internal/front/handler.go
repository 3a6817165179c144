package front

import (
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/resume"
)

// serveHTTP runs the access checks on a request for an HTTP handler, such as the proxy or the file server, and passes
// it on. That includes upgrade requests, which are proxied as bytes.
func (x *exchange) serveHTTP(req *request) outcome {
	if holds := x.w.options.Holding; x.w.holding.Load() && holds != nil && holds(x.t) {
		return x.delay(req.raw)
	}
	if req.target.IsHandshake && x.w.mayResumeAt(req.route) {
		// A resumable WebSocket may still exist after a reload has left only the HTTP handler at this path.
		req.form, req.carrier, req.resume = formHandshake, session.WebSockets, resume.ParseHandshake(req.Head)
		if then, ok := x.serveResume(req); ok {
			return then
		}
	}
	if req.route.Balanced && req.Head.IsUpgrade() {
		// Report only upgrades to the balancers, as proof that redirected clients arrive. A report has room for few
		// clients, and plain requests would crowd them out.
		x.w.reportArrival(x.t, req.Head)
	}
	req.form, req.purpose = formHandler, forResponse
	if req.Head.IsUpgrade() {
		req.purpose = forSession
	}
	req.carrier = session.Requests
	if !req.route.Admin {
		req.detectEventSource()
	}
	if req.purpose == forResponse && x.w.mayResumeAt(req.route) && req.route.IsHTTPProxy {
		req.resume = resume.ParseRequest(req.Head)
		if then, ok := x.serveResume(req); ok {
			return then
		}
	}
	if then, ok := x.admit(req); !ok {
		return then
	}
	if req.route.Resumption != nil {
		m, state := resume.MCPSessionOf(req.Head, req.resume.Intent, req.route.Resumption), &x.admission.resumeAttempts
		if m != 0 && !state.displacedListener && x.w.mcpListeners().displace(m, state, x.waker()) {
			x.state, x.admission.mayHalfClose = stateAwaitingLogin, true
			x.t.SetTimeout(loginTimeout)
			return waits
		}
		req.hideResumption()
	}
	return x.startHandler(req)
}

// startHandler passes a request to its route's HTTP handler after the access checks. If the handler responds
// asynchronously, the outcome tells the caller to stop serving, although the connection stays open. Completing the
// response restarts the request loop, perhaps before this call returns.
func (x *exchange) startHandler(req *request) outcome {
	rc := x.newRequestContext(req)
	rc.terms.Read(req.Head, req.resume.Intent, req.Principal, req.route.Resumption)
	if len(req.grants) > 0 { // Edit the headers only now, because rc.terms has to read the client's original credentials.
		req.Fields = x.applyOwners(req, req.Head.Headers())
		req.Head.SetHeaders(req.Fields)
	}
	rc.terms.DecodesGzip, rc.terms.FollowsRedirect = req.resume.DecodesGzip, req.resume.FollowsRedirect
	rc.expiry = req.accessDeadline()
	return x.afterHandlerCall(rc, req, x.w.callHandler(req.route, rc))
}

// afterHandlerCall continues serving req after the initial call to the HTTP handler, which has returned the given
// request handler, or nil if its response is complete. It either finishes the response or starts forwarding the request
// body.
func (x *exchange) afterHandlerCall(rc *requestContext, req *request, handler loophttp.RequestHandler) outcome {
	rc.request = nil
	switch {
	case rc.call == callReplied, rc.call == callActive && handler == nil:
		x.rc = nil
		rc.finishWithReply()
		rc.endCall()
		return answered
	case rc.call == callActive:
		rc.handler = handler
	default: // The handler has already ended or aborted the response.
		rc.handler = loophttp.NopRequestHandler{}
	}
	if x.rc == rc {
		rc.forwardEarly(req)
	}
	rc.endCall()
	return ended
}

// forwardEarly gives the handler the part of the body that arrived with the request head, and buffers any pipelined
// input.
func (rc *requestContext) forwardEarly(req *request) {
	rc.own()
	x, raw, headLen, canRetry := rc.x, req.raw, req.headLen, req.CanRetry()
	rest := rc.forwardBody(raw[headLen:])
	if x.rc != rc {
		return
	}
	rc.watchLogin()
	if canRetry {
		rc.retryLen, rest = headLen, raw
	}
	x.bufferPipelined(rest)
	rc.hasEarlyBytes = false
	if x.halfClosed && rc.bodyDone {
		rc.onHalfClose()
	}
}

// newRequestContext sets up the per-request state that an HTTP handler needs to serve req. The caller must call the
// handler, and then [exchange.afterHandlerCall].
func (x *exchange) newRequestContext(req *request) *requestContext {
	w, route, head := x.w, req.route, req.Head
	rc := w.takeRequestContext()
	rc.x, rc.request, rc.user, rc.delivery = x, &req.Request, req.Principal, *req.delivery
	x.rc, rc.handler = rc, loophttp.NopRequestHandler{}
	rc.beginCall()
	rc.target, rc.maxBody = req.target.Append(rc.target), maxBodyOf(route, req.owners)
	rc.body, rc.http10, rc.wantsUpgrade = http1.BodyOf(head), head.Minor == 0, req.purpose == forSession
	rc.close = head.Close && !(rc.http10 && head.HasToken("Connection", "keep-alive"))
	if rc.wantsUpgrade {
		rc.frames.signals = signalsOf(head)
	}
	if req.source && route.IsHTTPProxy && route.Resumption == nil {
		rc.inner = innerSessionOfSource(head)
	}
	rc.hasEarlyBytes = len(req.early()) > 0
	rc.countsBytes, rc.addsLastEventID = req.resume.Intent == resume.BeginBytes, req.addsLastEventID
	if w.dry != nil {
		rc.Entry = w.Unlisted(&route.Route)
		return rc
	}
	if route.Admin || req.purpose == forResume {
		// Admin requests must not hold up a drain, and a resumed stream is already listed as a session.
		rc.Entry = w.Unlisted(&route.Route)
	} else {
		w.Add(rc, &route.Route, session.Requests)
		w.SetUser(rc, req.Principal)
		w.SetOwners(rc, req.Owners)
	}
	if req.Origin != nil && rc.IsListed() && req.isForeign() { // Remember the origin, because a reload may disallow it.
		w.ComesFrom(rc, req.Origin)
	}
	if route.Compresses {
		rc.negotiateCompression(req)
	}
	rc.Hold(&x.admission.claim)
	rc.startPacing()
	if route.Options.Tune != nil {
		route.Tune(x.t)
		x.isTuned = true
	}
	return rc
}

// untune removes the send rate and the queue limit of an earlier request from the connection. The rate stays if the
// handler of req has the same one. It reports false if req has to wait, because the end of the earlier response is still
// subject to another rate. Only a pipelined request can arrive so early.
func untune(x *exchange, req *request) bool {
	var nextRate int64
	if req.target.Endpoint == resolve.EndpointHandler {
		nextRate = req.route.Rate
	}
	if unpace := x.w.options.Unpace; unpace != nil && !unpace(x.t, nextRate) {
		return false
	}
	x.t.SetLimit(0)
	x.isTuned = nextRate > 0
	return true
}

// callHandler passes the request to the route's HTTP handler, or to the [DryRun] if there is one. It returns the
// request handler for further events.
func (w *Worker) callHandler(route *Route, rc *requestContext) loophttp.RequestHandler {
	if w.dry != nil {
		return w.dry.Serve(route, rc)
	}
	return route.Handler.Serve(rc)
}
