package front

import (
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/wsproto"
)

// To add an admission rule, add a constant, a line in init, and a check function, either here or in a file named after
// the rule.

// A rule identifies one access check on a request. The checks run in the order of these constants, except that
// checkedFirst moves some ahead.
type rule uint8

const (
	ruleCertificate rule = iota
	ruleNetwork          // Runs before the login, so that a denied or flooding client costs no password check.
	ruleRate
	rulePath
	ruleAvailable
	ruleOwners
	ruleOrigin
	ruleBody // Runs after the origin check, so that the 413 has CORS headers.
	ruleForwardAuth
	ruleLogin
	ruleProtocol
	ruleDrain
	ruleMemory
	ruleConnections // Runs last, because it reserves a connection slot.
	numRules
)

// rules holds each rule's check function, and the kinds of request to which it applies. It is filled in init to avoid
// an initialization cycle through checkOwners.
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
	set(ruleRate, checkRate, newClients|forTunnel|forResume)
	set(rulePath, checkPath, anyPurpose)
	set(ruleAvailable, checkAvailable, newClients)
	set(ruleOwners, checkOwners, anyPurpose)
	set(ruleOrigin, checkOrigin, anyPurpose&^forTunnel) // For reverse tunnels, checkProtocol rejects web pages.
	set(ruleBody, checkBody, forSession|forResponse)
	set(ruleForwardAuth, checkForwardAuth, newClients|forEventReconnect|forResume)
	set(ruleLogin, checkLogin, newClients|forEventReconnect|forResume)
	set(ruleProtocol, checkProtocol, forSession|forBalancer|forTunnel|forResume)
	// The drain check applies only to new sessions. Balancers keep redirecting while their member is draining or full,
	// existing clients depend on reverse tunnels, and a load balancer in front may still send plain requests.
	set(ruleDrain, checkDrain, forSession)
	set(ruleMemory, checkMemory, forSession|forResponse)
	set(ruleConnections, checkConnections, newClients)
}

// checkedFirst lists, for each protocol, the rules that run ahead of the default order, because existing clients
// expect errors in this order (protocol.md §1.7). Plain HTTP checks the origin early, so that the other errors have
// CORS headers.
var checkedFirst = [numForms][]rule{
	formEmulated: {ruleCertificate, ruleOwners, ruleOrigin, ruleAvailable},
	formEvents:   {ruleCertificate, ruleOwners, ruleOrigin, rulePath, ruleNetwork, ruleRate, ruleForwardAuth, ruleLogin},
	formHandler:  {ruleCertificate, ruleAvailable, ruleDrain, rulePath, ruleOwners, ruleOrigin},
	formPlain:    {ruleCertificate, ruleAvailable, ruleOrigin},
	formStream:   {ruleAvailable, ruleDrain, ruleMemory, ruleLogin},
}

// ruleOrder lists, for each client protocol, all access checks in the order in which they run.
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

// checkCertificate refuses a client whose certificate is not from a CA of the route. The TLS handshake takes the CAs of
// all routes on the port, and a CA may have been removed since.
func checkCertificate(w *Worker, req *request) verdict {
	if trusts := w.options.Trusts; trusts != nil && !trusts(&req.route.Route, req.Client) {
		return req.refuse(Refusal{Reason: NoTLS, Status: http.StatusForbidden, Err: errUntrusted})
	}
	return admitted
}

var errUntrusted = errors.New("the client's certificate is not from a CA that this service trusts")

// checkNetwork applies kz:client.allow and kz:client.deny.
func checkNetwork(_ *Worker, req *request) verdict {
	limits := req.route.Options.Clients
	if limits == nil {
		return admitted
	}
	option := limits.Denies(req.Client.RemoteAddr().Addr())
	if option == clientlimit.None && req.Head != nil && req.Client.Peer().IsUnvouchedRelay() {
		// The address that a member without a key reports may be forged, so it can only count against the client.
		reported, _ := req.Head.Header(headers.ForwardedFor)
		if addr, err := netip.ParseAddr(string(reported)); err == nil {
			option = limits.Denies(addr)
		}
	}
	if option != clientlimit.None {
		return req.refuse(Refusal{Reason: NetworkDenied, Option: option})
	}
	return admitted
}

// checkRate applies kz:client.handshake.rate, once for each request. A nested handshake is counted only at its
// outer request.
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

// checkPath refuses a request whose path, method or WebSocket variant the route does not support.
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
	case req.form != formEvents:
	case req.isHead, string(req.Method) != "GET" && string(req.Method) != "POST":
		return req.refuseQuietly(&http1.StatusError{Status: http.StatusMethodNotAllowed})
	}
	return admitted
}

// checkAvailable refuses the clients of a service that is temporarily withdrawn. WebSocket clients and EventSources
// are told to try again, and other HTTP clients get a 404.
func checkAvailable(w *Worker, req *request) verdict {
	switch {
	case !req.route.Unbound.Load():
		return admitted
	case req.source:
		if v := checkOrigin(w, req); v != admitted { // The EventSource needs CORS headers to read the response.
			return v
		}
	case req.form == formHandler, req.form == formPlain:
		return req.refuse(Refusal{Reason: NothingBound})
	case req.form == formEmulated, req.form == formEvents:
		return req.refuseQuietly(&http1.StatusError{Status: http.StatusNotFound})
	}
	return req.refuse(Refusal{Reason: Withdrawn})
}

// checkOrigin checks the request's origin against the route's policy, and stores the CORS headers for the response
// (protocol.md §1.8).
func checkOrigin(w *Worker, req *request) verdict {
	switch req.form {
	case formStream: // TCP and UDP clients have no origin.
		return admitted
	case formInner:
		return checkOuterOrigin(req)
	}
	head, route, t := req.Head, req.route, req.target
	if req.form == formHandler { // Only plain HTTP responses can be cached, so only they need "Vary: Origin".
		req.varies = req.varies || !route.Origins.Open || route.Redirects
	}
	if t.Origin == nil && t.XOrigin == nil && t.OriginParam == nil {
		return admitted // Most requests have no origin, and skip the header lookups below.
	}
	askedMethod, asksMethod := head.Header("Access-Control-Request-Method")
	askedHeaders, asksHeaders := head.Header("Access-Control-Request-Headers")
	hasPreflightHeaders := asksMethod || asksHeaders
	d := origin.Decide(route.Origins, &origin.Request{
		Method: t.Method, Host: t.Authority, Secure: req.port.Secure, Origin: t.Origin, XOrigin: t.XOrigin, Param: t.OriginParam,
		AskedMethod: askedMethod, AskedHeaders: askedHeaders,
		ControlRequest: hasPreflightHeaders && !req.isHandshake(),
		AlwaysCORS:     t.Overrides.AlwaysCORS || req.source, // A browser may have been redirected here from a balancer's host.
	})
	if d.Verdict == origin.Refuse && req.isOwnPage(d.IsListed()) {
		d.Verdict = origin.Allow
		if req.form == formHandler && !d.IsListed() {
			// Do not store the origin for rechecking after a reload, because no reload can disallow the service's own
			// origin.
			d.Page = nil
		}
	}
	w.cors = d.Fields(w.cors[:0])
	req.cors, req.Origin = w.cors, d.Page
	switch {
	case d.RefusesMethod():
		return req.refuse(Refusal{Reason: OriginRefused, Origin: d.Page, Method: req.Method})
	case d.Verdict == origin.Refuse:
		return req.refuse(Refusal{Reason: OriginRefused, Origin: d.Page}) // The origin may have come from X-Origin.
	case d.Verdict != origin.Preflight:
	case !route.IsHTTPProxy || route.NeedsLogin() || len(req.cors) == 0:
		// The gateway responds to the preflight itself. In the other cases it goes to the backend, and [origin.Narrow]
		// restricts the response.
		return preflight
	}
	return admitted
}

// checkOuterOrigin checks the origin of a nested handshake again, because a reload may have changed the policy
// since the outer request.
func checkOuterOrigin(req *request) verdict {
	outer := req.nested
	if outer.Origin == nil || outer.authority == nil || outer.isOwnPage {
		return admitted
	}
	d := origin.Decide(req.route.Origins, &origin.Request{Method: methodGet, Host: outer.authority, Secure: outer.secure, Origin: outer.Origin})
	if d.Verdict == origin.Refuse {
		return req.refuse(Refusal{Reason: OriginRefused, Origin: d.Page})
	}
	return admitted
}

// ErrBodyTooLarge is the 413 error for a request whose body exceeds [Route].MaxBody.
var ErrBodyTooLarge = &http1.StatusError{Status: http.StatusRequestEntityTooLarge, Reason: "Request Entity Too Large", Err: errors.New("request body over the limit")}

// checkBody refuses a request whose Content-Length exceeds kz:request.body.max. A chunked body is checked later, as it
// arrives.
func checkBody(_ *Worker, req *request) verdict {
	if req.form == formHandler && exceeds(req.Head.ContentLength, req.route.MaxBody) {
		return req.reject(BadRequest, ErrBodyTooLarge)
	}
	return admitted
}

func exceeds(size, limit int64) bool { return limit > 0 && size > limit }

// checkLogin has the route's authenticator check the credentials. For a nested handshake the check is left to the
// inner request, which carries them.
func checkLogin(w *Worker, req *request) verdict {
	route, a := req.route, req.admission
	if route.Authenticator == nil {
		return admitted
	}
	if req.form == formOuter && !req.atOwner {
		return admitted
	}
	credentials := req.credentials()
	i := slices.IndexFunc(a.logins, func(l routeLogin) bool { return l.route == route })
	if i < 0 {
		var later func(Login)
		if req.waiter != nil {
			later = req.waiter.onLogin(route)
		}
		l, now := w.authenticate(req, credentials, later)
		if !now {
			return pending
		}
		i, a.logins = len(a.logins), append(a.logins, routeLogin{route, l})
	}
	l := &a.logins[i].Login
	if l.Status != 0 {
		challenge, canChallenge := req.challengeOf(l)
		// A 401 to a request without credentials is the normal start of a login, so it is not reported.
		return req.refuse(Refusal{
			Reason: l.Reason(), Status: l.Status, Denial: l.Denial, challenge: challenge, answerable: canChallenge, quiet: canChallenge && credentials == nil,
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
	case req.fault != nil && req.purpose == forSession:
		return req.refuseQuietly(req.fault)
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

// checkMemory refuses new clients if the member has reached its memory limit or kz:maximum.connections. The admin
// interface is exempt, because operators need it most at such a time.
func checkMemory(w *Worker, req *request) verdict {
	outlivesConnection := req.form == formEmulated || req.form == formEvents
	isFull := !req.route.Admin && w.full()
	if !isFull && outlivesConnection {
		isFull = !w.Streams.MakeRoom(req.Client.RemoteAddr())
	}
	if isFull {
		return req.refuse(Refusal{Reason: NoRoom})
	}
	return admitted
}

// checkConnections reserves a slot in the connection limits of the client's address and user. A request at a balancer
// needs none, unless it is a nested handshake. At a limit, a resumable session whose client is disconnected is
// evicted to make room.
func checkConnections(w *Worker, req *request) verdict {
	if req.purpose == forBalancer && req.form != formOuter {
		return admitted
	}
	if req.route.Options.Clients == nil && len(req.owners) == 0 {
		w.makeRoom(req)
		return admitted
	}
	if req.form == formInner {
		req.nested.Socket.ReleaseLimits() // Give up the outer handshake's slot, which was reserved without a user.
	}
	claim, client := &req.admission.claim, req.Client.RemoteAddr().Addr()
	previous := claim.Take() // A request that has waited keeps the slot that it already has.
	defer previous.Release()
	displaced := false
	for i := range 1 + len(req.owners) {
		route := req.route
		if i > 0 {
			route = req.owners[i-1]
		}
		limits := w.limitsOf(route)
		if !previous.IsZero() {
			claim.Join(limits.Recount(clientlimit.Claim{}, client, req.Principal))
			continue
		}
		slot, exceeded := limits.Reserve(client, req.Principal)
		if exceeded != clientlimit.None {
			displaced = w.resumable.Registry().Displace(limits.FullKeys(client, req.Principal)...)
			if !displaced {
				req.route = route
				return req.refuse(Refusal{Reason: AtClientLimit, Option: exceeded})
			}
			slot = limits.Recount(slot, client, req.Principal)
		}
		claim.Join(slot)
	}
	if !displaced {
		w.makeRoom(req)
	}
	return admitted
}

// limitsOf returns the per-client limits of route, or nil. A dry run gets a read-only view, which counts nothing.
func (w *Worker) limitsOf(route *Route) *clientlimit.Limits {
	if w.dry != nil {
		return route.Options.Clients.ReadOnly()
	}
	return route.Options.Clients
}

// makeRoom evicts a resumable session whose client is disconnected, if the gateway is at its connection limit. It does
// so at most once for each request.
func (w *Worker) makeRoom(req *request) {
	if !req.admission.madeRoom && !req.route.Admin {
		req.admission.madeRoom = true
		w.resumable.Registry().MakeRoom()
	}
}
