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

// A return is a request that continues a resumable session. It passes the admission of the route that it names, and then
// that of the session's route, on the session's loop or, through returnrelay.go, at the member that owns it.

// serveReturn serves a request whose form and route are known, if it is a return. It reports false for any other, and for
// the return of an event stream that is lost: that is served as an ordinary request.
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
	case !isLocal && req.route.Resumption == nil && w.findOwner(r.ID) != OwnerOnline: // it may be meant for a gateway behind us
		*r = resume.Request{}
		return answered, false
	}
	named, purpose := req.target, req.purpose
	req.purpose = returnPurpose(r)
	if then, ok := x.admitReturn(req, isLocal); !ok {
		return then, true
	}
	if r.Intent == resume.ResumeBytes && string(req.Method) == http.MethodOptions {
		return x.allowReturn(req), true
	}
	if w.dry != nil { // which knows no sessions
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

// continueSession gives a return to its session on this loop. aliases are those of the route that the client has named.
// The result is Resumed also if the admission of the session's route has made the response, or is waiting.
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
	if _, isListed := x.w.About(s); !isListed { // it has ended, and keeps its last bytes for a return
		owners = x.w.OwnersAt(s, &route.Route)
	}
	if t.Continue(req.target, route, x.w.current(owners), begun); route != req.route || t.IsOfSession || len(t.Owners) > 0 {
		req.setTarget(t)
		if then, ok := x.admit(req); !ok {
			return then, resume.Resumed
		}
	}
	if req.purpose == forAck {
		return answered, x.acknowledge(req)
	}
	if x.w.resumable.IsReplay(&req.resume) {
		req.letPageRead()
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
	req.letPageRead()
	x.w.res.Status = http.StatusNoContent
	return resume.Resumed
}

// continueSocket completes the handshake. The client proves the secret inside the WebSocket.
func (x *exchange) continueSocket(req *request, s *resume.Socket) outcome {
	w, u := x.w, session.Upgrade{Mover: session.Mover(req.Head), Progress: websocket.WantsProgress(req.Head)}
	a := x.returnAnswer(req, s.Protocol())
	if req.route.Compression || s.IsDeflated() {
		var extension string
		if extension, u.LinkDeflate = wsproto.AcceptDeflate(req.Head); u.LinkDeflate {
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

// returnAnswer is the 101 for a return to a session with that subprotocol.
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
		req.letPageRead()
		x.w.res.Status = http.StatusNoContent
		return answered
	}
	v := x.beginVisit(req)
	if v.duplex = true; req.Head.Expect100 { // the connection can be reused once the body has been read
		v.Inform(http.StatusContinue, []byte("Continue"), nil)
	}
	return x.runVisit(v, req, s.Return(v, &req.resume))
}

// failReturn counts and answers a return that cannot continue its session. It reports false if the request is to be served
// as an ordinary one.
func (x *exchange) failReturn(req *request, why resume.Result) (then outcome, ok bool) {
	if o := req.route.Resumption; o != nil && !x.admission.returnFailed && req.resume.Intent != resume.Acknowledge {
		o.Stats.Returns[why].Add(1)
	}
	x.admission.returnFailed = true
	if req.resume.Intent == resume.Acknowledge && why != resume.OwnerSilent && !x.w.chargeRate(req) {
		return x.respondToRefusal(req), true
	}
	switch {
	case why == resume.OwnerSilent:
		req.letPageRead()
		return x.unavailable(), true
	case req.resume.ForCall && string(req.Method) == http.MethodGet: // MCP's status for "no stream here", after which clients give up quietly
		req.letPageRead()
		then = x.fail(http.StatusMethodNotAllowed, "")
		x.w.res.Add([]byte("Allow"), []byte(http.MethodPost))
		return then, true
	case req.resume.Intent == resume.ResumeEvents:
		return answered, false
	case req.resume.Intent == resume.ResumeSocket:
		return x.sayLost(req), true
	}
	req.letPageRead()
	then = x.fail(http.StatusGone, "")
	if x.admission.streamLost {
		x.w.res.Fields = append(x.w.res.Fields, resume.LostFields...)
	}
	return then, true
}

// chargeRate limits invalid acknowledgements to kz:client.handshake.rate, and reports whether the client is within that.
// Valid ones are exempt, because a stream stalls without them.
func (w *Worker) chargeRate(req *request) bool {
	limits := req.route.Options.Clients
	if limits == nil {
		return true
	}
	wait := limits.InvalidAck(req.Client.RemoteAddr().Addr(), time.Now())
	if wait == 0 {
		return true
	}
	req.refuse(Refusal{Reason: AtClientLimit, Option: clientlimit.HandshakeRate, retryAfter: wait})
	req.letPageRead()
	w.tell(req.refusal, req)
	return false
}

// sayLost tells a WebSocket client inside the WebSocket that its session is lost, because a page sees no status.
func (x *exchange) sayLost(req *request) outcome {
	w := x.w
	first, _, _ := bytes.Cut(headers.Offered(req.Head), []byte{','}) // a browser insists on one of those that it has offered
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

// allowReturn answers the preflight of a return for a backend that has the say on origins. The return does not reach that
// backend, and its response has the CORS lines of the first one.
func (x *exchange) allowReturn(req *request) outcome {
	req.letPageRead()
	if asked, ok := req.Head.Header("Access-Control-Request-Headers"); ok {
		x.w.res.Add([]byte("Access-Control-Allow-Headers"), asked)
	}
	x.w.res.Add([]byte("Access-Control-Max-Age"), []byte("600")) // acknowledgements repeat the URL
	x.w.res.Status = http.StatusNoContent
	return answered
}

// letPageRead lets any page that has been admitted read a response of ours to its return, which has no content.
func (req *request) letPageRead() {
	if page, ok := req.Head.Header("Origin"); ok && len(req.cors) == 0 {
		req.cors = []http1.Field{
			{Name: []byte("Access-Control-Allow-Origin"), Value: page},
			{Name: []byte("Access-Control-Allow-Credentials"), Value: []byte("true")},
		}
	}
}
