package front

import (
	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/session"
)

// Every request passes [Worker.admit] before a service, a balancer or a backend sees it, whatever carries it. A rule is
// a constant below, a row in admission's table, and a function in rules.go.

// A rule is one check of the admission. The rules apply in the order of their constants, but see checkedFirst.
type rule uint8

const (
	ruleCertificate rule = iota
	ruleNetwork          // before the login, so that a denied or flooding client costs no password check
	ruleRate
	rulePath
	ruleAvailable
	ruleEnclosing
	ruleOrigin
	ruleLogin
	ruleProtocol
	ruleDrain
	ruleMemory
	ruleConnections // last, because it takes a slot
	numRules
)

// rules has the check of each rule, and the requests to which it applies. init fills it, because checkEnclosing reads it.
var rules [numRules]struct {
	check   func(*Worker, *request) verdict
	applies purpose
}

func init() {
	const newClients = forSession | forResponse | forBalancer
	set := func(r rule, check func(*Worker, *request) verdict, applies purpose) {
		rules[r].check, rules[r].applies = check, applies
	}
	set(ruleCertificate, checkCertificate, anyPurpose)
	set(ruleNetwork, checkNetwork, anyPurpose)
	set(ruleRate, checkRate, newClients|forTunnel)
	set(rulePath, checkPath, anyPurpose)
	set(ruleAvailable, checkAvailable, newClients)
	set(ruleEnclosing, checkEnclosing, forSession|forResponse)
	set(ruleOrigin, checkOrigin, anyPurpose&^forTunnel) // checkProtocol keeps pages from opening a tunnel
	set(ruleLogin, checkLogin, newClients|forResumption)
	set(ruleProtocol, checkProtocol, forSession|forBalancer|forTunnel)
	// A balancer sends clients on while its member drains or is full, and existing clients depend on tunnels. A drain lets
	// requests pass, because a load balancer in front of us may send some more.
	set(ruleDrain, checkDrain, forSession)
	set(ruleMemory, checkMemory, forSession|forResponse)
	set(ruleConnections, checkConnections, newClients)
}

// checkedFirst lists the rules that a form checks ahead of their turn, since clients know its refusals in this order
// (protocol.md §1.7). Plain HTTP begins with the origin, so that the page can read the other refusals.
var checkedFirst = [numForms][]rule{
	formEmulated: {ruleCertificate, ruleEnclosing, ruleOrigin, ruleAvailable},
	formEvents:   {ruleCertificate, ruleEnclosing, ruleOrigin, rulePath, ruleNetwork, ruleRate, ruleLogin},
	formSite:     {ruleCertificate, ruleAvailable, ruleDrain, rulePath, ruleEnclosing, ruleOrigin},
	formPlain:    {ruleCertificate, ruleAvailable, ruleOrigin},
	formStream:   {ruleAvailable, ruleDrain, ruleMemory, ruleLogin},
}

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
	charged  charges
	logins   []routeLogin
	waitedAt *Route            // the last route whose guard or backend has kept the request waiting
	claim    clientlimit.Claim // its place among its client's connections, until a conversation holds that
}

// charges name the services whose handshake rate a request has met: a balancer, its own and an enclosing route's.
type charges [3]string

// A routeLogin is what the guard of a route has said.
type routeLogin struct {
	route *Route
	Login
}

// end forgets the request.
func (a *admission) end() {
	a.claim.Release()
	clear(a.logins)
	*a = admission{logins: a.logins[:0]}
}

// A loginWaiter holds a request while a login server is asked.
type loginWaiter interface {
	// onLogin returns the function that takes the answer of route's guard. That is safe for any goroutine.
	onLogin(route *Route) func(Login)
}

// admit applies the rules of req.route to req, adds the login, and tells the operator of a refusal.
func (w *Worker) admit(req *request) verdict {
	req.logIn(&Login{})
	v := w.apply(req, allRules)
	if v == refused && !req.refusal.quiet {
		w.tell(req.refusal, req.Head)
	}
	return v
}

// apply checks the rules of the set in order, until one does not admit req.
func (w *Worker) apply(req *request, set ruleSet) verdict {
	first := checkedFirst[req.form]
	for i := range len(first) + int(numRules) {
		r := rule(i - len(first))
		if i < len(first) {
			r = first[i]
		}
		if set&(1<<r) == 0 || rules[r].applies&req.purpose == 0 {
			continue
		}
		set &^= 1 << r
		if v := rules[r].check(w, req); v != admitted {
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
	switch v {
	case admitted:
		req.describeTarget()
		return answered, true
	case pending:
		x.state, x.mayHalfClose = stateAwaitingLogin, req.purpose == forResponse
		x.t.SetTimeout(loginTimeout)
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
