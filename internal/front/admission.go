package front

import (
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

// Admission is the series of checks (network, rate, origin, login and so on) that every request passes in
// [Worker.admit] before a service, a balancer or a backend sees it. The checks are in rules.go, and the error
// responses in refusalresponse.go.

// A ruleSet is a bit set of access checks, such as those of the origin and the login.
type ruleSet uint32

const allRules = ruleSet(1<<numRules - 1)

// A verdict is the result of one admission rule, or of all of them together.
type verdict uint8

const (
	admitted  verdict = iota
	refused           // The request is rejected, and request.refusal says why.
	pending           // The request waits for a login server, and is checked again when the server has responded.
	preflight         // The request is a CORS preflight, to which the gateway responds itself.
)

// An admission records the checks that a request has already passed. A request that had to wait goes through
// [Worker.admit] again, and must not be charged to a rate limit or be authenticated twice.
type admission struct {
	// leftToOwner is an authentication server that this member skips for a resume request, because the member that
	// holds the session will ask it.
	leftToOwner *ForwardAuth

	charged     []string // charged lists the services whose handshake rate limit has already counted the request.
	logins      []routeLogin
	subrequests *subrequest // subrequests is the linked list of requests to authentication servers, oldest first.
	// decision is the balancer's decision, saved while the request waits at a route of this member.
	decision       *Decision
	tried          []string // tried lists the members to which relaying the request has failed.
	resumeAttempts resumeState
	madeRoom       bool  // Set after the one attempt to free a slot at the connection limit by evicting a disconnected session.
	mayHalfClose   bool  // A FIN in stateAwaitingLogin may be a half-close, after which the client still wants its response.
	retries        uint8 // retries counts how often the HTTP handler has retried the request.
	// backendAskedAt is when the handshake was first sent to a backend, relative to epoch, or 0 if it has not been
	// sent. It survives a binary upgrade.
	backendAskedAt time.Duration
	// claim is the request's slot in the per-client connection limits, until a session takes the slot over.
	claim clientlimit.Claim
}

// A routeLogin is the result of authenticating a request at one route.
type routeLogin struct {
	route *Route
	Login
}

// end releases what the request holds, and resets a for the next request.
func (a *admission) end() {
	a.claim.Release()
	if a.subrequests != nil { // Most requests have no subrequests, so skip the call.
		a.releaseSubrequests()
	}
	clear(a.logins)
	*a = admission{logins: a.logins[:0], charged: a.charged[:0]}
}

// A loginWaiter is a connection whose request can be suspended while an external server checks its credentials.
type loginWaiter interface {
	// onLogin returns the callback that receives the result of authenticating at route. Any goroutine may call the
	// callback.
	onLogin(route *Route) func(Login)
}

// admit checks req against all rules of req.route. It stores the authenticated user in req, and reports a refusal to
// Options.Refused.
func (w *Worker) admit(req *request) verdict {
	req.Identity, req.Expires, req.Ticket = session.Identity{}, time.Time{}, nil
	req.Accept, req.grants = req.route.Path, nil
	v := w.apply(req, allRules)
	if v == refused && !req.refusal.quiet {
		w.tell(req.refusal, req)
	}
	return v
}

// apply runs the access checks in set on req, in order. It returns the first verdict other than admitted, if there is
// one.
func (w *Worker) apply(req *request, set ruleSet) verdict {
	for _, r := range &ruleOrder[req.form] {
		if set&(1<<r) == 0 || rules[r].applies&req.purpose == 0 {
			continue
		}
		v := rules[r].check(w, req)
		if w.dry != nil {
			w.reportRule(r, req, v)
		}
		if v != admitted {
			return v
		}
	}
	return admitted
}

// admit runs [Worker.admit] for a request on an HTTP connection, and reports whether the request may proceed. If not,
// the outcome says whether a response is ready to be sent or the request is waiting for a login.
func (x *exchange) admit(req *request) (then outcome, ok bool) {
	v := x.w.admit(req)
	if x.record != nil && req.Principal != "" {
		x.record.User = req.Principal
	}
	req.renewed = x.admission.renewal()
	switch v {
	case admitted:
		req.cookieLogin = hasCookieLogin(req.route) || slices.ContainsFunc(req.owners, hasCookieLogin)
		if !x.prepareHeaders(req) {
			x.refused(BadRequest, req.route, req, errTwoUsers)
			return x.w.res.refuse(errTwoUsers), false
		}
		return answered, true
	case pending:
		x.state, x.admission.mayHalfClose = stateAwaitingLogin, req.purpose == forResponse
		x.t.SetTimeout(x.admission.loginWaitLimit())
		return waits, false
	case preflight:
		req.allowReaderHeaders()
		return x.w.res.preflight(), false
	}
	return x.w.res.respondToRefusal(req), false
}

// onLogin implements [loginWaiter]. The callback stores the login result and serves the request again from the start,
// unless the connection has ended.
func (x *exchange) onLogin(route *Route) func(Login) {
	w, gen := x.w, x.gen
	return func(l Login) {
		w.Loop.Post(func() {
			if x.gen == gen && x.state == stateAwaitingLogin {
				x.admission.logins = append(x.admission.logins, routeLogin{route, l})
				x.resume()
			}
		})
	}
}

// waker returns a function that continues a request which waits for a login, unless its connection has ended meanwhile.
// The function must run on the connection's event loop.
func (x *exchange) waker() func() {
	gen := x.gen
	return func() {
		if x.gen == gen && x.state == stateAwaitingLogin {
			x.resume()
		}
	}
}

// AdmitStream applies the admission rules to a client that sends no HTTP request: a TCP connection or a UDP peer. Pass
// the returned request and claim to [session.Worker.AcceptStream]; they are valid until the next call. If the client
// is refused, the request is nil and the Reason says why.
func (w *Worker) AdmitStream(t session.Transport, route *Route) (*session.Request, *clientlimit.Claim, Reason) {
	s := &w.stream
	s.admission.end()
	s.delivery = delivery{route: route}
	s.request = request{Request: session.Request{Client: t}, delivery: &s.delivery, form: formStream, admission: &s.admission}
	s.request.setSessionPurpose()
	if w.admit(&s.request) != admitted {
		return nil, nil, s.request.refusal.Reason
	}
	return &s.request.Request, &s.admission.claim, 0
}

// streamScratch is the memory that [Worker.AdmitStream] reuses, so that it does not allocate.
type streamScratch struct {
	request   request
	delivery  delivery
	admission admission
}

func (req *request) isHandshake() bool { return req.form == formHandshake || req.form == formOuter }

// refuse completes f with the request's route, client and user, stores f in req, and returns the verdict refused.
func (req *request) refuse(f Refusal) verdict {
	if f.Reason != NothingBound {
		f.Route = req.route
	}
	f.Client, f.User, f.Unanswered = req.Client, req.Principal, req.form == formStream
	if req.form == formInner { // A request inside a WebSocket takes its host from the outer handshake.
		f.Host = req.nested.authority
	}
	req.refusal = f
	return refused
}

// reject refuses the request with the status and reason phrase of err.
func (req *request) reject(why Reason, err *http1.StatusError) verdict {
	f := Refusal{Reason: why, response: err}
	if err.Err != nil { // Without a cause, err would add nothing to the logged reason.
		f.Err = err
	}
	if err.Status == http.StatusUpgradeRequired {
		f.Reason = BadVersion
	}
	return req.refuse(f)
}

// refuseQuietly refuses the request with an ordinary error response, without reporting it to Options.Refused.
func (req *request) refuseQuietly(err *http1.StatusError) verdict {
	return req.refuse(Refusal{Reason: BadRequest, response: err, quiet: true})
}
