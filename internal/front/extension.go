package front

import (
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/wsproto"
)

// An Extension serves protocols that are built on HTTP, for one [Worker]. Package resolve routes their requests like
// all others, and the extension gets only those that it has claimed. It must not pass a client to a service before
// [Request.Admit] or [Nested.Admit] has admitted it.
type Extension interface {
	resolve.Decoder[*Route]
	// Serve serves a request for a reserved path. Its body has not been read.
	Serve(r *Request) Outcome
	// Upgrade answers an admitted WebSocket handshake that a [Nested] one will follow. a is the balancer's decision, or
	// nil if the client has connected to the service itself.
	Upgrade(r *Request, a *Decision) Outcome
	// Wrap appends r for a client that has asked for wrapped responses.
	Wrap(dst []byte, r *http1.Reply, how resolve.Wrapping) []byte
	// AwaitsRequest reports whether s is waiting for its client's next request; see [Request.Expect].
	AwaitsRequest(s *streaming.Core) bool
	// OutlastsDrain reports whether a drain must leave an idle connection open after a response to this kind of client.
	OutlastsDrain(c session.Carrier) bool
	// Reconfigure is called when a reload has replaced the routes.
	Reconfigure()
	// Restore restores a session on the route r after a binary upgrade. It reports false if the snapshot is not its own.
	Restore(about *session.Snapshot, r *Route, p Passage) bool
}

// An Outcome says what becomes of a connection after one of its requests.
type Outcome = outcome

// The outcomes of a request.
const (
	Answered = answered // The server sends [Request.Reply], and serves the next request.
	Ended    = ended    // The connection has been hijacked or closed.
)

// A Request is an HTTP request as the [Extension] sees it. It is valid only during the call that receives it.
type Request request

func (r *Request) conn() *exchange { return (*request)(r).conn() }

// Route returns the route that serves the request.
func (r *Request) Route() *Route { return r.route }

// Resolved returns the result of routing the request, which must not be modified.
func (r *Request) Resolved() *resolve.Target[*Route] { return r.target }

// Header returns the first value of the named header, or nil. The headers in an envelope take precedence.
func (r *Request) Header(name string) []byte { return (*request)(r).header(name) }

// AppendBase appends the external http or https URL of the route, with the host that the client has used.
func (r *Request) AppendBase(dst []byte) []byte { return appendBase(dst, (*request)(r)) }

// MoveTo hands the connection over to the given event loop, which serves the request again. It reports false if the
// request is to be served on this loop.
func (r *Request) MoveTo(loop int) bool {
	x := r.conn()
	if !mustMove(x.w, (*request)(r), loop) {
		return false
	}
	x.moveTo(loop, r.raw)
	return true
}

// Delay serves the request again a little later.
func (r *Request) Delay() Outcome { return r.conn().delay(r.raw) }

// ReadBody returns the whole body, or the inner one of an envelope. If ok is false, the body is incomplete or has been
// refused, and the caller must return then.
func (r *Request) ReadBody() (body []byte, then Outcome, ok bool) {
	then, ok = r.conn().readBody((*request)(r))
	return r.body, then, ok
}

// An Intent tells the access checks what a request asks for. The zero value stands for a helper, which serves no session.
type Intent struct {
	// OnError prepares the response if a check finds a request of a session invalid. It is nil for a helper.
	OnError func(*http1.Reply, *http1.StatusError)
	Opens   bool               // The request opens a session.
	Fault   *http1.StatusError // Fault, if not nil, refuses such a request when it is the turn of the protocol check.
	Session session.Session    // Session is the request's open session, or nil. The rules of its owners apply too.
}

// Admit runs the access checks. If ok is false, the request is refused or waits for a login server, and the caller must
// return then. A request that waits is served again from the start.
func (r *Request) Admit(i Intent) (then Outcome, ok bool) {
	x, req := r.conn(), (*request)(r)
	req.form, req.purpose, req.fault, req.onError = formEmulated, forMessages, i.Fault, i.OnError
	switch {
	case i.OnError == nil:
		req.form = formPlain
	case i.Opens:
		if req.setSessionPurpose(); req.purpose != forBalancer {
			x.w.reportArrival(x.t, req.Head)
		}
	case i.Session != nil:
		req.owners = x.w.ownersOf(i.Session)
	}
	return x.admit(req)
}

// Claim returns the admitted request's slot in the connection limits, for its session to take over.
func (r *Request) Claim() *clientlimit.Claim { return &r.admission.claim }

// Redirect sends a client at a balancer to a member. suffix is appended to the member's path.
func (r *Request) Redirect(suffix []byte) Outcome {
	x := r.conn()
	return x.w.res.redirect(nameInHTTP, x.queryBalancer((*request)(r), ClientEmulated, suffix))
}

// Negotiate sets r.Protocol to one of the offered subprotocols, and adds the backend's cookies to the reply. If ok is
// false, the request is refused or waits for the backend, and the caller must return then.
func (r *Request) Negotiate(offered []byte) (then Outcome, ok bool) {
	x := r.conn()
	a, then := x.negotiateProtocol((*request)(r), offered)
	if a != nil {
		x.w.res.Cookies = appendCookies(a, x.w.res.Cookies)
	}
	return then, a != nil
}

// Expect keeps the connection open beyond its keep-alive timeout while s awaits a request.
func (r *Request) Expect(s *streaming.Core) { r.conn().lastSession = s }

// Reply returns the response, for the caller to fill in.
func (r *Request) Reply() *http1.Reply { return &r.conn().w.res.Reply }

// RenderHead writes the reply into the worker's Out buffer, for a caller that will hijack the connection and send it.
func (r *Request) RenderHead() {
	w := r.conn().w
	w.Out = w.Out[:0]
	w.render()
}

// Answer returns a 101 response with the headers that the route adds, for a caller that will hijack the connection.
func (r *Request) Answer() wsproto.Answer {
	w := r.conn().w
	return wsproto.Answer{Headers: r.withRenewed(r.route.handshakeFields(nil, r.cors)), Server: w.server(r.route), Date: w.Date()}
}

// Hijack takes the connection away from the HTTP server, once the caller has sent a response with the given status and
// n bytes of body. opens says that the response begins a session. Unless take is nil, it is called with the input that
// follows the request head, while r is still valid.
func (r *Request) Hijack(status, n int, opens bool, take func(early []byte)) {
	x := r.conn()
	x.served(r.delivery, status, n, opens)
	if take != nil {
		take((*request)(r).early())
	}
	x.recycle()
}

// Close closes the connection, once the caller has sent a response with the given status.
func (r *Request) Close(status int) {
	r.conn().served(r.delivery, status, 0, false)
	r.conn().end()
}
