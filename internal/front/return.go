package front

import (
	"bytes"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A return is a request with which a client resumes its session after losing the connection. It has to pass the
// admission rules of the route in its URL, and then those of the session's route. It is served on the session's event
// loop, or relayed to the member that holds the session (see returnrelay.go).

// serveReturn serves a request that resumes a session. It reports false if the caller should serve the request as an
// ordinary one, because it resumes nothing or its event stream no longer exists.
func (x *exchange) serveReturn(req *request) (then outcome, ok bool) {
	w, r := x.w, &req.resume
	if !r.Intent.IsReturn() {
		return answered, false
	}
	req.private = true
	loop, isLocal := w.resumable.Registry().Locate(r.ID)
	switch {
	case isLocal && loop != w.Index && w.MoveTo != nil:
		return x.moveTo(loop, req.raw), true
	case !isLocal && req.route.Resumption == nil && w.findOwner(r.ID) != OwnerOnline:
		// The backend may itself be a gateway that holds the session, so treat this as an ordinary request.
		*r = resume.Request{}
		return answered, false
	}
	named, purpose := req.target, req.purpose
	req.purpose = returnPurpose(r)
	if then, ok := x.admitReturn(req, isLocal); !ok {
		return then, true
	}
	if r.Intent == resume.ResumeBytes && string(req.Method) == http.MethodOptions {
		return x.serveReturnPreflight(req), true
	}
	if w.dry != nil { // A dry run has no sessions to resume.
		return ended, true
	}
	var result resume.Result
	if isLocal {
		then, result = x.continueSession(req, named.Route.Aliases)
		x.admission.streamLost = result != resume.Resumed && w.resumable.IsLost(r)
	} else {
		then, result = x.relayReturn(req)
	}
	if result == resume.Resumed || result == resume.Relayed {
		return then, true
	}
	req.purpose = purpose
	req.setTarget(named)
	return x.failReturn(req, result)
}

func returnPurpose(r *resume.Request) purpose {
	if r.Intent == resume.Acknowledge {
		return forAck
	}
	return forReturn
}

// continueSession attaches a resuming client to its session on this loop. aliases identify the service in the
// request's URL, which must be the session's. The result is also Resumed if admission has refused or delayed the
// request, because the caller then has nothing left to do.
func (x *exchange) continueSession(req *request, aliases []Alias) (outcome, resume.Result) {
	s := x.w.resumable.Find(req.resume.ID)
	if s == nil {
		return answered, resume.Unknown
	}
	route := x.w.options.Current(s.Route())
	if route == nil {
		return answered, resume.Unknown
	}
	if !slices.ContainsFunc(aliases, func(a Alias) bool { return slices.Contains(route.Aliases, a) }) {
		return answered, resume.Denied
	}
	begun, _ := TargetOf(s)
	t, owners := &x.w.continued, session.OwnersOf(s)
	if _, isListed := x.w.About(s); !isListed { // The session has ended, but keeps its last bytes for the client to fetch.
		owners = x.w.OwnersAt(s, &route.Route)
	}
	t.Continue(req.target, route, x.w.currentRoutes(owners), begun)
	if route != req.route || t.IsOfSession || len(t.Owners) > 0 {
		req.setTarget(t)
		if then, ok := x.admit(req); !ok {
			return then, resume.Resumed
		}
	}
	if req.purpose == forAck {
		return answered, x.acknowledge(req)
	}
	if x.w.resumable.IsReplay(&req.resume) {
		req.allowAnyOrigin()
		return x.unavailable(), resume.Resumed
	}
	result := resume.Authorize(s, &req.resume, req.Head, req.Principal)
	switch s := s.(type) {
	case *resume.Socket:
		if result == resume.Resumed {
			return x.continueSocket(req, s), result
		}
	case *resume.Stream:
		if result == resume.Resumed {
			return x.continueStream(req, s), result
		}
		s.Refused(&req.resume, result)
	}
	return answered, result
}

func (x *exchange) acknowledge(req *request) resume.Result {
	if t := x.w.resumable; !t.AuthorizeAck(&req.resume, req.Head) || !t.Acknowledge(&req.resume) {
		return resume.Denied
	}
	req.allowAnyOrigin()
	x.w.res.Status = http.StatusNoContent
	return resume.Resumed
}

// continueSocket completes the handshake of a client that resumes a WebSocket. The client then proves inside the
// WebSocket that it knows the session's secret.
func (x *exchange) continueSocket(req *request, s *resume.Socket) outcome {
	w, u := x.w, session.Upgrade{Mover: session.Mover(req.Head), Progress: websocket.WantsProgress(req.Head)}
	a := x.returnAnswer(req, s.Protocol())
	if req.route.Compression || s.IsDeflated() {
		var extension string
		extension, u.LinkDeflate = wsproto.AcceptDeflate(req.Head)
		if u.LinkDeflate {
			a.Extensions = []string{extension}
		}
	}
	w.Out = a.Append(w.Out[:0], req.Head)
	x.served(req.delivery, http.StatusSwitchingProtocols, 0, true)
	x.t.Write(w.Out)
	x.t.SetTimeout(0)
	if link := s.Return(x.t, &req.route.Route, &req.resume, &u); len(req.early()) > 0 {
		link.Data(req.early())
	}
	x.recycle()
	return ended
}

// returnAnswer returns the 101 response for a client that resumes a session with the given subprotocol.
func (x *exchange) returnAnswer(req *request, protocol string) wsproto.Answer {
	route := req.route
	return wsproto.Answer{
		Protocol: route.Subprotocols.selected(protocol, headers.Offered(req.Head)),
		Headers:  req.withRenewed(route.handshakeFields(nil, append(slices.Clip(req.cors), req.resumeField()))), Server: x.w.server(route), Date: x.w.Date(),
	}
}

func (x *exchange) continueStream(req *request, s *resume.Stream) outcome {
	if req.resume.Intent == resume.Cancel {
		s.Cancel()
		req.allowAnyOrigin()
		x.w.res.Status = http.StatusNoContent
		return answered
	}
	v := x.beginVisit(req)
	v.duplex = true
	if req.Head.Expect100 { // Ask for the body, because the connection can be reused only after it has been read.
		v.Inform(http.StatusContinue, []byte("Continue"), nil)
	}
	return x.runVisit(v, req, s.Return(v, &req.resume))
}

// failReturn counts a failed attempt to resume, and responds to it. It reports false if the request should be served
// as an ordinary one instead.
func (x *exchange) failReturn(req *request, why resume.Result) (then outcome, ok bool) {
	if o := req.route.Resumption; o != nil && !x.admission.returnFailed && req.resume.Intent != resume.Acknowledge {
		o.Stats.Returns[why].Add(1)
	}
	x.admission.returnFailed = true
	if req.resume.Intent == resume.Acknowledge && why != resume.OwnerSilent && !x.w.chargeInvalidAck(req) {
		return x.respondToRefusal(req), true
	}
	switch {
	case why == resume.OwnerSilent:
		req.allowAnyOrigin()
		return x.unavailable(), true
	case req.resume.ForCall && string(req.Method) == http.MethodGet:
		// In MCP, 405 means "no stream here", after which clients give up quietly.
		req.allowAnyOrigin()
		then = x.fail(http.StatusMethodNotAllowed, "")
		x.w.res.Add([]byte("Allow"), []byte(http.MethodPost))
		return then, true
	case req.resume.Intent == resume.ResumeEvents:
		return answered, false
	case req.resume.Intent == resume.ResumeSocket:
		return x.sendSessionLost(req), true
	}
	req.allowAnyOrigin()
	then = x.fail(http.StatusGone, "")
	if x.admission.streamLost {
		x.w.res.Fields = append(x.w.res.Fields, resume.LostFields...)
	}
	return then, true
}

// chargeInvalidAck counts an invalid acknowledgement of stream data against the client's kz:client.handshake.rate, and
// reports whether the client is within the limit. Valid acknowledgements are exempt, because a stream stalls without
// them.
func (w *Worker) chargeInvalidAck(req *request) bool {
	limits := req.route.Options.Clients
	if limits == nil {
		return true
	}
	wait := limits.InvalidAck(req.Client.RemoteAddr().Addr(), time.Now())
	if wait == 0 {
		return true
	}
	req.refuse(Refusal{Reason: AtClientLimit, Option: clientlimit.HandshakeRate, retryAfter: wait})
	req.allowAnyOrigin()
	w.tell(req.refusal, req)
	return false
}

// sendSessionLost accepts the handshake only to send a message that the session is lost, because browsers hide the status of a
// failed handshake.
func (x *exchange) sendSessionLost(req *request) outcome {
	w := x.w
	// Browsers fail a handshake that selects none of their subprotocols.
	first, _, _ := bytes.Cut(headers.Offered(req.Head), []byte{','})
	a := x.returnAnswer(req, "")
	if a.Protocol == "" {
		a.Protocol = string(bytes.TrimSpace(first))
	}
	w.Out = resume.AppendLost(a.Append(w.Out[:0], req.Head), &req.resume)
	x.t.Send(w.Out)
	x.served(req.delivery, http.StatusSwitchingProtocols, 0, false)
	x.end()
	return ended
}

// serveReturnPreflight answers the CORS preflight of a request to resume, in place of the backend. Allowing any origin is safe:
// the request never reaches the backend, and its response repeats the CORS headers of the original one.
func (x *exchange) serveReturnPreflight(req *request) outcome {
	req.allowAnyOrigin()
	if asked, ok := req.Head.Header("Access-Control-Request-Headers"); ok {
		x.w.res.Add([]byte("Access-Control-Allow-Headers"), asked)
	}
	// Acknowledgements use the same URL, so caching saves their preflights.
	x.w.res.Add([]byte("Access-Control-Max-Age"), []byte("600"))
	x.w.res.Status = http.StatusNoContent
	return answered
}

// allowAnyOrigin adds CORS headers for the request's origin if there are none yet. Use it only for responses that carry
// no session data.
func (req *request) allowAnyOrigin() {
	if page, ok := req.Head.Header("Origin"); ok && len(req.cors) == 0 {
		req.cors = []http1.Field{
			{Name: []byte("Access-Control-Allow-Origin"), Value: page},
			{Name: []byte("Access-Control-Allow-Credentials"), Value: []byte("true")},
		}
	}
}
