package front

import (
	"bytes"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A client sends a resume request to continue its session after losing the connection. The request has to pass the
// admission rules of the route in its URL, and then those of the session's route. It is served on the session's event
// loop, or relayed to the member that holds the session (see [resumeAttempt.relay]).

// serveResume serves a request that resumes a session. It reports false if the caller should serve the request as an
// ordinary one, because it resumes nothing or its event stream no longer exists.
func (x *exchange) serveResume(req *request) (then outcome, ok bool) {
	if !req.resume.Intent.IsResume() {
		return answered, false
	}
	r := newResumeAttempt(x.w, x, req)
	return r.serve()
}

// A resumeAttempt serves one request that resumes a session. It is discarded when the request has to wait, and a new
// one is created afterwards.
type resumeAttempt struct {
	w     *Worker
	conn  resumeConn
	req   *request
	state *resumeState
}

// A resumeConn has the methods of an HTTP connection that a [resumeAttempt] uses. The connection may be handed to a
// WebSocket session, a relay or another event loop, or may carry the rest of an interrupted response.
type resumeConn interface {
	upgrader
	relayedConn
	admit(req *request) (then outcome, ok bool)
	moveTo(loop int, p []byte) outcome
	newRequestContext(req *request) *requestContext
	afterHandlerCall(rc *requestContext, req *request, handler loophttp.RequestHandler) outcome
}

// A resumeState records the results of earlier attempts to serve a resume request. It is part of the request's
// [admission], so it survives a wait.
type resumeState struct {
	ownerRefused      bool // The member that holds the session has refused our connection.
	failed            bool // The request has failed to resume its session, and the metrics have counted the failure.
	streamLost        bool // The member that holds the stream has no client connection for it.
	displacedListener bool // The request opens an MCP stream, and we have already tried to close the previous one.
}

func newResumeAttempt(w *Worker, c resumeConn, req *request) resumeAttempt {
	return resumeAttempt{w: w, conn: c, req: req, state: &req.admission.resumeAttempts}
}

// serve admits a client that resumes a session, and attaches it to the session or relays it to the session's member.
// The results are as for [exchange.serveResume].
func (r *resumeAttempt) serve() (then outcome, ok bool) {
	w, req := r.w, r.req
	req.private = true
	loop, isLocal := w.resumable.Registry().Locate(req.resume.ID)
	switch {
	case isLocal && loop != w.Index && w.MoveTo != nil:
		return r.conn.moveTo(loop, req.raw), true
	case !isLocal && req.route.Resumption == nil && w.findOwner(req.resume.ID) != OwnerOnline:
		// The backend may itself be a gateway that holds the session, so treat this as an ordinary request.
		req.resume = resume.Request{}
		return answered, false
	}
	named, purpose := req.target, req.purpose
	req.purpose = resumePurpose(&req.resume)
	if then, ok := r.admit(isLocal); !ok {
		return then, true
	}
	if req.resume.Intent == resume.ResumeBytes && string(req.Method) == http.MethodOptions {
		return r.servePreflight(), true
	}
	if w.dry != nil { // A dry run has no sessions to resume.
		return ended, true
	}
	var result resume.Result
	if isLocal {
		then, result = r.continueSession(named.Route.Aliases)
		r.state.streamLost = result != resume.Resumed && w.resumable.IsLost(&req.resume)
	} else {
		then, result = r.relay()
	}
	if result == resume.Resumed || result == resume.Relayed {
		return then, true
	}
	req.purpose = purpose
	req.setTarget(named)
	return r.fail(result)
}

func resumePurpose(r *resume.Request) purpose {
	if r.Intent == resume.Acknowledge {
		return forAck
	}
	return forResume
}

// continueSession attaches a resuming client to its session on this event loop. aliases identify the service in the
// request's URL, which must be the session's service. The result is also Resumed if admission has refused or delayed
// the request, because the caller then has nothing left to do.
func (r *resumeAttempt) continueSession(aliases []Alias) (outcome, resume.Result) {
	w, req := r.w, r.req
	s := w.resumable.Find(req.resume.ID)
	if s == nil {
		return answered, resume.Unknown
	}
	route := w.options.Current(s.Route())
	if route == nil {
		return answered, resume.Unknown
	}
	if !slices.ContainsFunc(aliases, func(a Alias) bool { return slices.Contains(route.Aliases, a) }) {
		return answered, resume.Denied
	}
	begun, _ := TargetOf(s)
	t, owners := &w.resumedTarget, session.OwnersOf(s)
	if _, isListed := w.About(s); !isListed { // The session has ended, but keeps its last bytes for the client to fetch.
		owners = w.OwnersAt(s, &route.Route)
	}
	t.Continue(req.target, route, w.currentRoutes(owners), begun)
	if route != req.route || t.IsOfSession || len(t.Owners) > 0 {
		req.setTarget(t)
		if then, ok := r.conn.admit(req); !ok {
			return then, resume.Resumed
		}
	}
	if req.purpose == forAck {
		return answered, r.acknowledge()
	}
	if w.resumable.IsReplay(&req.resume) {
		req.allowAnyOrigin()
		return w.res.unavailable(), resume.Resumed
	}
	result := resume.Authorize(s, &req.resume, req.Head, req.Principal)
	switch s := s.(type) {
	case *resume.Socket:
		if result == resume.Resumed {
			return r.continueSocket(s), result
		}
	case *resume.Stream:
		if result == resume.Resumed {
			return r.continueStream(s), result
		}
		s.Refused(&req.resume, result)
	}
	return answered, result
}

func (r *resumeAttempt) acknowledge() resume.Result {
	w, req := r.w, r.req
	if t := w.resumable; !t.AuthorizeAck(&req.resume, req.Head) || !t.Acknowledge(&req.resume) {
		return resume.Denied
	}
	req.allowAnyOrigin()
	w.res.Status = http.StatusNoContent
	return resume.Resumed
}

// continueSocket completes the handshake of a client that resumes a WebSocket. The client then proves inside the
// WebSocket that it knows the session's secret.
func (r *resumeAttempt) continueSocket(s *resume.Socket) outcome {
	w, req := r.w, r.req
	t, u := req.Client, session.Upgrade{MoveToken: session.MoveToken(req.Head), Progress: websocket.WantsProgress(req.Head)}
	a := r.handshakeResponse(s.Protocol())
	if req.route.Compression || s.IsDeflated() {
		if offer, ok := wsproto.AcceptDeflate(req.Head); ok {
			u.LinkDeflate, a.Extensions = true, []string{offer.Answer().String()}
		}
	}
	w.Out = a.Append(w.Out[:0], req.Head)
	r.conn.served(req.delivery, http.StatusSwitchingProtocols, 0, true)
	t.Write(w.Out)
	t.SetTimeout(0)
	if link := s.Reattach(t, &req.route.Route, &req.resume, &u); len(req.early()) > 0 {
		link.Data(req.early())
	}
	r.conn.recycle()
	return ended
}

// handshakeResponse returns the 101 response for a client that resumes a session with the given subprotocol.
func (r *resumeAttempt) handshakeResponse(protocol string) wsproto.Answer {
	w, req, route := r.w, r.req, r.req.route
	return wsproto.Answer{
		Protocol: route.Subprotocols.Selected(protocol, headers.Offered(req.Head)),
		Headers:  req.withRenewed(route.handshakeFields(nil, append(slices.Clip(req.cors), resumeField(req.resume.Word)))), Server: w.server(route), Date: w.Date(),

		IsKaazing: w.options.KaazingReason,
	}
}

func (r *resumeAttempt) continueStream(s *resume.Stream) outcome {
	w, req := r.w, r.req
	if req.resume.Intent == resume.Cancel {
		s.Cancel()
		req.allowAnyOrigin()
		w.res.Status = http.StatusNoContent
		return answered
	}
	rc := r.conn.newRequestContext(req)
	rc.duplex = true
	if req.Head.Expect100 { // Ask for the body, because the connection can be reused only after it has been read.
		rc.Inform(http.StatusContinue, []byte("Continue"), nil)
	}
	return r.conn.afterHandlerCall(rc, req, s.Reattach(rc, &req.resume))
}

// fail counts a failed attempt to resume, and responds to it. It reports false if the request should be served as an
// ordinary one instead.
func (r *resumeAttempt) fail(why resume.Result) (then outcome, ok bool) {
	w, req := r.w, r.req
	if o := req.route.Resumption; o != nil && !r.state.failed && req.resume.Intent != resume.Acknowledge {
		o.Stats.Returns[why].Add(1)
	}
	r.state.failed = true
	if req.resume.Intent == resume.Acknowledge && why != resume.OwnerSilent && !r.chargeInvalidAck() {
		return w.res.respondToRefusal(req), true
	}
	switch {
	case why == resume.OwnerSilent:
		req.allowAnyOrigin()
		return w.res.unavailable(), true
	case req.resume.ForCall && string(req.Method) == http.MethodGet:
		// Respond with 405, which tells an MCP client that there is no stream, so that it gives up without an error.
		req.allowAnyOrigin()
		then = w.res.fail(http.StatusMethodNotAllowed, "")
		w.res.Add([]byte("Allow"), []byte(http.MethodPost))
		return then, true
	case req.resume.Intent == resume.ResumeEvents:
		return answered, false
	case req.resume.Intent == resume.ResumeSocket:
		return r.sendSessionLost(), true
	}
	req.allowAnyOrigin()
	then = w.res.fail(http.StatusGone, "")
	if r.state.streamLost {
		w.res.Fields = append(w.res.Fields, resume.LostFields...)
	}
	return then, true
}

// chargeInvalidAck counts an invalid acknowledgement of stream data against the client's kz:client.handshake.rate, and
// reports whether the client is within the limit. Valid acknowledgements are exempt, because a stream stalls without
// them.
func (r *resumeAttempt) chargeInvalidAck() bool {
	w, req := r.w, r.req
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

// sendSessionLost accepts the handshake only to send a message that the session is lost, because browsers hide the
// status of a failed handshake.
func (r *resumeAttempt) sendSessionLost() outcome {
	w, req := r.w, r.req
	// Select the first subprotocol, because browsers fail a handshake that selects none of those offered.
	first, _, _ := bytes.Cut(headers.Offered(req.Head), []byte{','})
	a := r.handshakeResponse("")
	if a.Protocol == "" {
		a.Protocol = string(bytes.TrimSpace(first))
	}
	w.Out = resume.AppendLost(a.Append(w.Out[:0], req.Head), &req.resume)
	req.Client.Send(w.Out)
	r.conn.served(req.delivery, http.StatusSwitchingProtocols, 0, false)
	r.conn.end()
	return ended
}

// servePreflight responds to the CORS preflight of a resume request, in place of the backend. Allowing any origin is
// safe: the request never reaches the backend, and its response repeats the CORS headers of the original one.
func (r *resumeAttempt) servePreflight() outcome {
	w, req := r.w, r.req
	req.allowAnyOrigin()
	if asked, ok := req.Head.Header("Access-Control-Request-Headers"); ok {
		w.res.Add([]byte("Access-Control-Allow-Headers"), asked)
	}
	// Let the browser cache the preflight, because the stream's acknowledgements go to the same URL.
	w.res.Add([]byte("Access-Control-Max-Age"), []byte("600"))
	w.res.Status = http.StatusNoContent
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
