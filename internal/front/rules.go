package front

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/wsproto"
)

// A rule of the admission is a constant, a row in the table, and a check, all in this file or in one named after the rule.

// A rule is one check of the admission. The rules apply in the order of their constants, but see checkedFirst.
type rule uint8

const (
	ruleCertificate rule = iota
	ruleNetwork          // before the login, so that a denied or flooding client costs no password check
	ruleRate
	rulePath
	ruleAvailable
	ruleOwners
	ruleOrigin
	ruleBody // after the origin, so that the page can read the refusal
	ruleForwardAuth
	ruleLogin
	ruleProtocol
	ruleDrain
	ruleMemory
	ruleConnections // last, because it takes a slot
	numRules
)

// rules has the check of each rule, and the requests to which it applies. init fills it, because checkOwners reads it.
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
	set(ruleRate, checkRate, newClients|forTunnel|forReturn)
	set(rulePath, checkPath, anyPurpose)
	set(ruleAvailable, checkAvailable, newClients)
	set(ruleOwners, checkOwners, anyPurpose)
	set(ruleOrigin, checkOrigin, anyPurpose&^forTunnel) // checkProtocol keeps pages from opening a tunnel
	set(ruleBody, checkBody, forSession|forResponse)
	set(ruleForwardAuth, checkForwardAuth, newClients|forResumption|forReturn)
	set(ruleLogin, checkLogin, newClients|forResumption|forReturn)
	set(ruleProtocol, checkProtocol, forSession|forBalancer|forTunnel|forReturn)
	// A balancer sends clients on while its member drains or is full, and existing clients depend on tunnels. A drain lets
	// requests pass, because a load balancer in front of us may send some more.
	set(ruleDrain, checkDrain, forSession)
	set(ruleMemory, checkMemory, forSession|forResponse)
	set(ruleConnections, checkConnections, newClients)
}

// checkedFirst lists the rules that a form checks ahead of their turn, since clients know its refusals in this order
// (protocol.md §1.7). Plain HTTP begins with the origin, so that the page can read the other refusals.
var checkedFirst = [numForms][]rule{
	formEmulated: {ruleCertificate, ruleOwners, ruleOrigin, ruleAvailable},
	formEvents:   {ruleCertificate, ruleOwners, ruleOrigin, rulePath, ruleNetwork, ruleRate, ruleForwardAuth, ruleLogin},
	formSite:     {ruleCertificate, ruleAvailable, ruleDrain, rulePath, ruleOwners, ruleOrigin},
	formPlain:    {ruleCertificate, ruleAvailable, ruleOrigin},
	formStream:   {ruleAvailable, ruleDrain, ruleMemory, ruleLogin},
}

// ruleOrder has all rules in the order of each form.
var ruleOrder = func() (orders [numForms][numRules]rule) {
	for f, first := range checkedFirst {
		order := slices.Clone(first)
		for r := range numRules {
			if !slices.Contains(first, r) {
				order = append(order, r)
			}
		}
		orders[f] = [numRules]rule(order)
	}
	return orders
}()

// checkCertificate refuses a client whose certificate has lost its authority since the TLS handshake.
func checkCertificate(w *Worker, req *request) verdict {
	if trusts := w.options.Trusts; trusts != nil && !trusts(req.Client) {
		return req.refuse(Refusal{Reason: NoTLS, Status: http.StatusForbidden, Err: errUntrusted})
	}
	return admitted
}

var errUntrusted = errors.New("the authority of the client's certificate is not in the truststore any more")

// checkNetwork applies kz:client.allow and kz:client.deny.
func checkNetwork(_ *Worker, req *request) verdict {
	if limits := req.route.Options.Clients; limits != nil {
		if option := limits.Denies(req.Client.RemoteAddr().Addr()); option != clientlimit.None {
			return req.refuse(Refusal{Reason: NetworkDenied, Option: option})
		}
	}
	return admitted
}

// checkRate applies kz:client.handshake.rate, once for each request. The outer handshake has paid for the inner one.
func checkRate(w *Worker, req *request) verdict {
	limits, charged := req.route.Options.Clients, req.admission.charged
	if limits == nil || !limits.Handshakes.IsSet() || req.form == formInner || slices.Contains(charged, limits.Service) {
		return admitted
	}
	if wait := w.limitsOf(req.route).Handshake(req.Client.RemoteAddr().Addr(), time.Now()); wait > 0 {
		return req.refuse(Refusal{Reason: AtClientLimit, Option: clientlimit.HandshakeRate, retryAfter: wait})
	}
	req.admission.charged = append(charged, limits.Service)
	return admitted
}

// checkPath refuses what the route does not serve at this path, by this method or in this form.
func checkPath(_ *Worker, req *request) verdict {
	switch t := req.target; {
	case t == nil:
	case req.form == formHandshake && req.route.NoPlain && req.purpose != forTunnel:
		return req.refuse(Refusal{Reason: NothingBound, quiet: true})
	case t.WrongPath && req.form == formEvents:
		return req.refuseQuietly(&http1.StatusError{Status: http.StatusNotFound})
	case t.Unproven:
		return req.refuseQuietly(&http1.StatusError{Status: http.StatusForbidden})
	case t.WrongPath:
		return req.reject(PathBeyond, errPath)
	case req.form == formEvents && (req.isHead || string(req.Method) != "GET" && string(req.Method) != "POST"):
		return req.refuseQuietly(&http1.StatusError{Status: http.StatusMethodNotAllowed})
	}
	return admitted
}

// checkAvailable refuses the clients of a service that is withdrawn for now. A client that would never ask again is told to
// come back; for others the service is not there.
func checkAvailable(w *Worker, req *request) verdict {
	switch {
	case !req.route.Unbound.Load():
		return admitted
	case req.source:
		if v := checkOrigin(w, req); v != admitted { // its page has to read the response
			return v
		}
	case req.form == formSite, req.form == formPlain:
		return req.refuse(Refusal{Reason: NothingBound})
	case req.form == formEmulated, req.form == formEvents:
		return req.refuseQuietly(&http1.StatusError{Status: http.StatusNotFound})
	}
	return req.refuse(Refusal{Reason: Withdrawn})
}

// checkOrigin asks the route's policy about the page that the request comes from, and notes the CORS lines of the
// response (protocol.md §1.8).
func checkOrigin(w *Worker, req *request) verdict {
	switch req.form {
	case formStream: // which has no page
		return admitted
	case formInner:
		return checkOuterOrigin(req)
	}
	head, route, t := req.Head, req.route, req.target
	req.varies = req.varies || (!route.Origins.Open || route.Redirects) && req.form == formSite // no cache keeps other responses
	if t.Origin == nil && t.XOrigin == nil && t.OriginParam == nil {
		return admitted // most requests: spare them the search for other headers
	}
	askedMethod, asksMethod := head.Header("Access-Control-Request-Method")
	askedHeaders, asksHeaders := head.Header("Access-Control-Request-Headers")
	d := origin.Decide(route.Origins, &origin.Request{
		Method: t.Method, Host: t.Authority, Secure: req.port.Secure, Origin: t.Origin, XOrigin: t.XOrigin, Param: t.OriginParam,
		AskedMethod: askedMethod, AskedHeaders: askedHeaders,
		ControlRequest: (asksMethod || asksHeaders) && !req.isHandshake(),
		AlwaysCORS:     req.target.Params.AlwaysCORS || req.source, // a browser may have been redirected from a balancer's host
	})
	if d.Verdict == origin.Refuse && req.isOwnPage(d.IsListed()) {
		d.Verdict = origin.Allow
		if req.form == formSite && !d.IsListed() { // no reload can withdraw it
			d.Page = nil
		}
	}
	w.cors = d.Fields(w.cors[:0])
	req.cors, req.Origin = w.cors, d.Page
	switch {
	case d.RefusesMethod():
		return req.refuse(Refusal{Reason: OriginRefused, Origin: d.Page, Method: req.Method})
	case d.Verdict == origin.Refuse:
		return req.refuse(Refusal{Reason: OriginRefused, Origin: d.Page}) // which may have come as X-Origin
	case d.Verdict != origin.Preflight:
	case !route.Passes || route.NeedsLogin() || len(req.cors) == 0: // else the backend has a say too, see [origin.Narrow]
		return preflight
	}
	return admitted
}

// checkOuterOrigin checks the page of an extended handshake again, since a reload may have changed the policy.
func checkOuterOrigin(req *request) verdict {
	outer := req.inner.outer
	if outer.page == nil || outer.authority == nil || outer.isOwnPage {
		return admitted
	}
	d := origin.Decide(req.route.Origins, &origin.Request{Method: methodGet, Host: outer.authority, Secure: outer.secure, Origin: outer.page})
	if d.Verdict == origin.Refuse {
		return req.refuse(Refusal{Reason: OriginRefused, Origin: d.Page})
	}
	return admitted
}

// ErrBodyTooLarge is the refusal of a request whose body exceeds [Route].MaxBody.
var ErrBodyTooLarge = &http1.StatusError{Status: http.StatusRequestEntityTooLarge, Reason: "Request Entity Too Large", Err: errors.New("request body over the limit")}

// checkBody applies kz:request.body.max to a declared length. A chunked body is measured as it arrives, by the same
// predicate.
func checkBody(_ *Worker, req *request) verdict {
	if req.form == formSite && exceeds(req.Head.ContentLength, req.route.MaxBody) {
		return req.reject(BadRequest, ErrBodyTooLarge)
	}
	return admitted
}

func exceeds(size, limit int64) bool { return limit > 0 && size > limit }

// checkLogin has the route's guard judge the credentials. Those of an extended handshake come inside.
func checkLogin(w *Worker, req *request) verdict {
	route, a := req.route, req.admission
	if route.Guard == nil || req.form == formOuter && !req.atOwner {
		return admitted
	}
	credentials := req.credentials()
	i := slices.IndexFunc(a.logins, func(l routeLogin) bool { return l.route == route })
	if i < 0 {
		var later func(Login)
		if req.waiter != nil {
			later = req.waiter.onLogin(route)
		}
		l, now := w.askGuard(req, credentials, later)
		if !now {
			a.waitedAt = route
			return pending
		}
		i, a.logins = len(a.logins), append(a.logins, routeLogin{route, l})
	}
	l := &a.logins[i].Login
	if l.Status != 0 {
		challenge, answerable := req.challengeOf(l)
		// The first challenge that the client can answer is no refusal that the operator has to know of.
		return req.refuse(Refusal{
			Reason: l.Reason(), Status: l.Status, Denial: l.Denial, challenge: challenge, answerable: answerable, quiet: answerable && credentials == nil,
		})
	}
	req.logIn(l)
	return admitted
}

// checkProtocol refuses a malformed handshake.
func checkProtocol(_ *Worker, req *request) verdict {
	switch {
	case req.isHandshake():
		if err := wsproto.CheckUpgrade(req.Head); err != nil {
			return req.reject(BadRequest, err)
		}
		if req.purpose == forTunnel && isCrossOrigin(req.Head) {
			return req.reject(OriginRefused, errCrossOrigin)
		}
	case req.form == formEmulated && req.purpose == forSession:
		if err := req.checkCreate(); err != nil {
			return req.refuseQuietly(err)
		}
	}
	return admitted
}

// checkDrain refuses new sessions at a member that is draining.
func checkDrain(_ *Worker, req *request) verdict {
	if req.route.Draining.Load() {
		return req.refuse(Refusal{Reason: Draining})
	}
	return admitted
}

// checkMemory refuses new clients at a member that is full, by its memory or by kz:maximum.connections. Operators have to
// get in all the more.
func checkMemory(w *Worker, req *request) verdict {
	outlivesConnection := req.form == formEmulated || req.form == formEvents
	if !req.route.Admin && w.full() || outlivesConnection && !w.Emulation.MakeRoom(req.Client.RemoteAddr()) {
		return req.refuse(Refusal{Reason: NoRoom})
	}
	return admitted
}

// checkConnections counts the request as a connection of its client and its user. A balancer holds no connection, except
// for an extended handshake. Absent sessions give way to it, also at the member's limit.
func checkConnections(w *Worker, req *request) verdict {
	if req.purpose == forBalancer && req.form != formOuter {
		return admitted
	}
	if req.route.Options.Clients == nil && len(req.owners) == 0 {
		w.makeRoom(req)
		return admitted
	}
	if req.form == formInner {
		req.inner.ws.ReleaseLimits() // of the outer handshake, which had no user
	}
	claim, client := &req.admission.claim, req.Client.RemoteAddr().Addr()
	kept := claim.Take() // a request that has waited keeps its place
	defer kept.Release()
	displaced := false
	for i := range 1 + len(req.owners) {
		route := req.route
		if i > 0 {
			route = req.owners[i-1]
		}
		limits := w.limitsOf(route)
		if !kept.IsZero() {
			claim.Join(limits.Recount(clientlimit.Claim{}, client, req.Principal))
			continue
		}
		place, exceeded := limits.Reserve(client, req.Principal)
		if exceeded != clientlimit.None {
			if displaced = w.resumable.Registry().Displace(limits.FullKeys(client, req.Principal)...); !displaced {
				req.route = route
				return req.refuse(Refusal{Reason: AtClientLimit, Option: exceeded})
			}
			place = limits.Recount(place, client, req.Principal)
		}
		claim.Join(place)
	}
	if !displaced {
		w.makeRoom(req)
	}
	return admitted
}

// limitsOf returns the per-client limits of route, or nil. A dry run uses up none of them.
func (w *Worker) limitsOf(route *Route) *clientlimit.Limits {
	if w.dry != nil {
		return route.Options.Clients.ReadOnly()
	}
	return route.Options.Clients
}

// makeRoom has an absent session give way at the member's connection limit, once for each request.
func (w *Worker) makeRoom(req *request) {
	if !req.admission.madeRoom && !req.route.Admin {
		req.admission.madeRoom = true
		w.resumable.Registry().MakeRoom()
	}
}
