package front

import (
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// Every request passes [Worker.admit] before a service, a balancer or a backend sees it, whatever carries it. rules.go
// has the rules, and refusalresponse.go the response to a client that breaks one.

// A ruleSet has a bit for each rule.
type ruleSet uint32

const allRules = ruleSet(1<<numRules - 1)

// A verdict is the result of a rule, and of the admission.
type verdict uint8

const (
	admitted  verdict = iota
	refused           // request.refusal says why
	pending           // a login server is being asked; the request's waiter is told, and has to ask again
	preflight         // a browser only asks what a page may do, and the origin policy has the answer
)

// An admission is what a request has been granted so far. A request that waits passes [Worker.admit] again, and must not
// pay or log in twice.
type admission struct {
	leftToOwner *ForwardAuth // see admitReturn

	charged           []string // the services whose handshake rate it has met
	logins            []routeLogin
	subrequests       *subrequest       // to authentication servers, oldest first
	waitedAt          *Route            // the last route whose guard or backend has kept the request waiting
	ownerRefused      bool              // it is a return, and the host of its owner has refused the connection
	returnFailed      bool              // it has been counted as a return, and goes on as an ordinary request
	streamLost        bool              // it is a return, and the owner has no connection for its stream
	displacedListener bool              // see displaceListener
	madeRoom          bool              // see makeRoom
	mayHalfClose      bool              // in stateAwaitingLogin, a FIN does not mean that its client has left
	retries           uint8             // counts how often a site has had it served again
	asked             time.Duration     // is when a backend was first asked for its handshake, from epoch, also by the process before; 0 for never
	claim             clientlimit.Claim // its place among its client's connections, until a conversation holds that
}

// A routeLogin is what the guard of a route has said.
type routeLogin struct {
	route *Route
	Login
}

// end forgets the request.
func (a *admission) end() {
	a.claim.Release()
	a.releaseSubrequests()
	clear(a.logins)
	*a = admission{logins: a.logins[:0], charged: a.charged[:0]}
}

// A loginWaiter holds a request while a login server is asked.
type loginWaiter interface {
	// onLogin returns the function that takes the answer of route's guard. That is safe for any goroutine.
	onLogin(route *Route) func(Login)
}

// admit applies the rules of req.route to req, adds the login, and tells the operator of a refusal.
func (w *Worker) admit(req *request) verdict {
	req.Principal, req.Roles, req.Expires, req.Ticket = "", nil, time.Time{}, nil
	req.Accept, req.grants = req.route.Path, nil
	v := w.apply(req, allRules)
	if v == refused && !req.refusal.quiet {
		w.tell(req.refusal, req)
	}
	return v
}

// apply checks the rules of the set in order, until one does not admit req.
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

// admit is [Worker.admit] for a request on an HTTP connection. Unless it reports true, the response is ready or the
// request waits: then says which.
func (x *exchange) admit(req *request) (then outcome, ok bool) {
	v := x.w.admit(req)
	if x.record != nil && req.Principal != "" {
		x.record.User = req.Principal
	}
	req.renewed = x.admission.renewal()
	switch v {
	case admitted:
		if !x.prepareHeaders(req) {
			x.refused(BadRequest, req.route, req, errTwoUsers)
			return x.refuse(errTwoUsers), false
		}
		return answered, true
	case pending:
		x.state, x.admission.mayHalfClose = stateAwaitingLogin, req.purpose == forResponse
		x.t.SetTimeout(x.admission.loginPatience())
		return waits, false
	case preflight:
		req.allowReaderHeaders()
		return x.preflight(), false
	}
	return x.respondToRefusal(req), false
}

// onLogin implements [loginWaiter]: the request is served as if it had just come, unless the connection has ended.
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

// AdmitStream is the admission of a client that sends no request: a TCP connection or a UDP peer. The request and the
// claim are for [session.Worker.AcceptStream], and valid until the next call. The request is nil after a refusal.
func (w *Worker) AdmitStream(t session.Transport, route *Route) (*session.Request, *clientlimit.Claim, Reason) {
	s := &w.stream
	s.admission.end()
	s.delivery = delivery{route: route}
	s.request = request{Request: session.Request{Client: t}, delivery: &s.delivery, form: formStream, admission: &s.admission}
	if s.request.setSessionPurpose(); w.admit(&s.request) != admitted {
		return nil, nil, s.request.refusal.Reason
	}
	return &s.request.Request, &s.admission.claim, 0
}

// streamScratch is the memory of [Worker.AdmitStream].
type streamScratch struct {
	request   request
	delivery  delivery
	admission admission
}

func (req *request) isHandshake() bool { return req.form == formHandshake || req.form == formOuter }

// refuse completes f, and makes it the refusal of req.
func (req *request) refuse(f Refusal) verdict {
	if f.Reason != NothingBound {
		f.Route = req.route
	}
	f.Client, f.User, f.Unanswered = req.Client, req.Principal, req.form == formStream
	if req.form == formInner { // which has no head of its own
		f.Host = req.inner.outer.authority
	}
	req.refusal = f
	return refused
}

// reject refuses a handshake with the response that err stands for.
func (req *request) reject(why Reason, err *http1.StatusError) verdict {
	f := Refusal{Reason: why, response: err}
	if err.Err != nil { // else the reason says it all
		f.Err = err
	}
	if err.Status == http.StatusUpgradeRequired {
		f.Reason = BadVersion
	}
	return req.refuse(f)
}

// refuseQuietly is for an ordinary error response, of which the operator is not told.
func (req *request) refuseQuietly(err *http1.StatusError) verdict {
	return req.refuse(Refusal{Reason: BadRequest, response: err, quiet: true})
}
