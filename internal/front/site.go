package front

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
)

// serveSite admits a request for a site and passes it on. That includes upgrade requests, which a site proxies as bytes.
func (x *exchange) serveSite(req *request) outcome {
	if holds := x.w.options.Holding; x.w.holding.Load() && holds != nil && holds(x.t) {
		return x.delay(req.raw)
	}
	if req.target.IsHandshake && x.w.knowsReturns(req.route) { // a reload may have left its session without a service of its own
		req.form, req.carrier, req.resume = formHandshake, session.WebSockets, resume.ParseHandshake(req.Head)
		if then, ok := x.serveReturn(req); ok {
			return then
		}
	}
	req.form, req.purpose = formSite, forResponse
	if req.Head.IsUpgrade() {
		req.purpose = forSession
	}
	if req.carrier = session.Requests; !req.route.Admin {
		req.identify()
	}
	if req.purpose == forResponse && x.w.knowsReturns(req.route) && req.route.Passes {
		req.resume = resume.ParseRequest(req.Head)
		if then, ok := x.serveReturn(req); ok {
			return then
		}
	}
	if then, ok := x.admit(req); !ok {
		return then
	}
	if req.route.Resumption != nil {
		if x.displaceListener(req) {
			return waits
		}
		req.hideResumption()
	}
	return x.startVisit(req)
}

// startVisit passes an admitted request to the site of its route. If the site responds later, the outcome is ended rather than
// waits, although the connection stays open: the visit resumes the exchange itself, perhaps before this call returns.
func (x *exchange) startVisit(req *request) outcome {
	v := x.beginVisit(req)
	v.terms.Read(req.Head, req.resume.Intent, req.Principal, req.route.Resumption)
	if len(req.grants) > 0 { // only now, since a return repeats the credentials that its client has sent
		req.Fields = x.applyOwners(req, req.Head.Headers())
		req.Head.SetHeaders(req.Fields)
	}
	v.terms.DecodesGzip, v.terms.FollowsRedirect = req.resume.DecodesGzip, req.resume.FollowsRedirect
	v.expiry = req.accessDeadline()
	v.visitor = x.w.visitSite(req.route, v)
	return x.runVisit(v, req)
}

// runVisit gives the visitor of v what has come of the request body.
func (x *exchange) runVisit(v *visit, req *request) outcome {
	v.request = nil
	if v.visitor == nil {
		v.finishWithReply()
		return answered
	}
	v.own()
	raw, headLen, canRetry := req.raw, req.headLen, req.CanRetry()
	x.visit, v.call = v, callActive
	rest := v.forwardBody(raw[headLen:])
	if x.visit != v {
		return ended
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
	v.endCall()
	return ended
}

func (x *exchange) beginVisit(req *request) *visit {
	w, route, head := x.w, req.route, req.Head
	v := w.takeVisit()
	v.x, v.request, v.user, v.delivery = x, &req.Request, req.Principal, *req.delivery
	v.target, v.maxBody = req.target.Append(v.target), maxBodyOf(route, req.owners)
	v.body, v.http10, v.wantsUpgrade = http1.BodyOf(head), head.Minor == 0, req.purpose == forSession
	v.close = head.Close && !(v.http10 && head.HasToken("Connection", "keep-alive"))
	if v.wantsUpgrade {
		v.frames.signals = signalsOf(head)
	}
	if req.source && route.Passes && route.Resumption == nil {
		v.inner = innerSessionOfSource(head)
	}
	v.hasEarlyBytes = len(req.early()) > 0
	v.countsBytes, v.addsLastEventID = req.resume.Intent == resume.BeginBytes, req.addsLastEventID
	if w.dry != nil {
		v.Entry = w.Unlisted(&route.Route)
		return v
	}
	if route.Admin || req.purpose == forReturn { // operators who look on do not hold up a drain, and a stream is listed itself
		v.Entry = w.Unlisted(&route.Route)
	} else {
		w.Add(v, &route.Route, session.Requests)
		w.SetUser(v, req.Principal)
		w.SetOwners(v, req.Owners)
	}
	if req.Origin != nil && v.IsListed() && req.isForeign() { // a reload may withdraw it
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

// overrideFields adds the gateway's own header fields, such as those of CORS, to a backend's, and drops the backend's of the
// same names.
func overrideFields(fields, own []http1.Field) []http1.Field {
	if len(own) == 0 {
		return fields
	}
	fields = slices.DeleteFunc(fields, func(f http1.Field) bool {
		return slices.ContainsFunc(own, func(o http1.Field) bool { return http1.EqualFold(f.Name, o.Name) })
	})
	return append(fields, own...)
}
