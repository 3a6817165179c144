package front

import (
	"bytes"
	"net/http"
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A Balancer chooses the cluster member that serves a client which has connected to a balancer URI.
type Balancer interface {
	// Balance chooses a cluster member for the request q, and writes the choice into a. It must not take a lock, or
	// retain q or a.
	Balance(q *Query, a *Decision)
}

// A Query describes the request for which a [Balancer] has to choose a member.
type Query struct {
	Request   *http1.Request
	Client    ClientKind
	Secure    bool
	Path      []byte   // Path is the decoded request path, without a method prefix such as /;post.
	Suffix    []byte   // Suffix is the end of an emulated WebSocket's path, from "/;e/" on.
	Subpath   []byte   // Subpath is appended to the member's accept path. It is still escaped, and is empty or starts with a slash.
	Transport Client   // Transport provides the client's address on demand.
	Avoid     []string // Avoid lists the members that have already failed or refused this request.
	// Chosen is the balancer's earlier decision, if the request has since waited on this member for a login or a
	// backend. The balancer repeats that decision, unless its target has stopped accepting clients.
	Chosen *Decision
}

// A ClientKind says how a client can be redirected. The letters are the client classes of protocol.md §4.3.
type ClientKind uint8

const (
	ClientPlain     ClientKind = iota // A plain WebSocket client (class P) gets a 302 to its handshake.
	ClientDirective                   // A client with the query .kl=Y (class L or X) gets a redirect message inside the WebSocket.
	ClientInner                       // An extended handshake without .kl=Y (class X) gets a 302 inside the WebSocket.
	ClientEmulated                    // An emulated WebSocket (class E) gets a 302 to its create request.
	ClientHTTP                        // Other HTTP clients (classes S and H) get an ordinary redirect.
	ClientEvents                      // An EventSource (class S) is served or relayed instead of redirected.
)

// An Action is how a [Balancer] gets a client to the chosen cluster member: by redirecting, serving or proxying it.
type Action uint8

const (
	ActionNone     Action = iota // No member is available.
	ActionRedirect               // Redirect the client to [Decision].Location.
	ActionServe                  // Serve the client on this member, at the route [Decision].Local.
	ActionRelay                  // Proxy the connection to [Decision].Member.
)

// A Decision holds a load balancer's choice of a cluster member, and how to get the client there. Balance reuses the
// memory of its slices, so they are valid only until the next call with the same value.
type Decision struct {
	Action Action
	// Location is the redirect URI. With ActionServe it is where the client would have been redirected, or empty.
	Location          []byte
	SetCookie         []byte         // SetCookie is the value of a Set-Cookie header for the client, or empty.
	Local             *Route         // Local is the route that serves the client with ActionServe.
	Target            string         // Target is the URI of Local in the balancer's table of targets.
	Member            string         // Member names the member to relay to, as in Query.Avoid.
	Dial              netip.AddrPort // Dial is the address that the relay connects to.
	DialPath          session.Path   // DialPath adds layers such as TLS to the relay's connection. It is nil for plain TCP.
	Authority         string         // Authority is the Host header of the relayed request.
	Method            string         // Method is the method of the relayed request. Empty means GET.
	Lines             []byte         // Lines are extra header lines for the relayed request.
	Path              string         // Path is the path of the relayed request, including Query.Subpath.
	Client            string         // Client is the value of the [RelayedClient] header.
	NoResponseTimeout bool           // NoResponseTimeout turns off the relay's timeout for the member's response.
	NoneStatus        int            // NoneStatus is the response status with ActionNone: 503, 404 or 400.

	AlwaysSetsCookie bool // AlwaysSetsCookie sends SetCookie to a served or relayed client even if its backend refuses it.
}

// balance serves a WebSocket handshake at a load balancer's URI (protocol.md §4.3). It chooses a cluster member, and
// redirects the client, proxies it, or serves it locally.
func (x *exchange) balance(req *request) outcome {
	kind := ClientPlain
	if v, _ := req.Head.QueryParam(".kl"); string(v) == "Y" {
		kind = ClientDirective
	} else if req.form == formOuter {
		kind = ClientInner
	}
	a := x.queryBalancer(req, kind, nil)
	switch {
	case a.Action == ActionServe:
		return x.admission.saveDecision(a, x.serveLocally(req, a))
	case a.Action == ActionRelay:
		return x.relay(req, a)
	case req.form == formOuter:
		return x.w.extension.Upgrade((*Request)(req), a)
	case kind == ClientDirective:
		return x.redirectInBand(req, a)
	}
	return x.w.res.redirect(nameInUpgrade, a)
}

// saveDecision saves the balancer's decision if the request has to wait at choice.Local, so that the request continues
// at that route. then is the outcome of serving the request, and is returned unchanged.
func (a *admission) saveDecision(choice *Decision, then outcome) outcome {
	if then == waits {
		a.decision = choice.clone()
	}
	return then
}

// clone returns a copy of an [ActionServe] decision that stays valid after the worker's next balancer query.
func (a *Decision) clone() *Decision {
	c := *a
	c.Location, c.SetCookie = bytes.Clone(a.Location), bytes.Clone(a.SetCookie)
	return &c
}

// serveLocally starts the session on this member, as if the client had connected to the service's own accept URI. The
// request therefore has to pass that route's admission rules too.
func (x *exchange) serveLocally(req *request, a *Decision) outcome {
	if !req.serveAt(a) {
		return x.serve(req)
	}
	req.purpose = forSession
	if req.form == formOuter && !isNested(x.w, a.Local, req.Head) {
		req.form = formHandshake
	}
	if a.Local.Resumption != nil && req.form == formHandshake {
		// The client may be trying to resume a session that was held by a cluster member which is now gone.
		req.resume = resume.ParseHandshake(req.Head)
		if then, ok := x.serveResume(req); ok {
			return then
		}
	}
	if then, ok := x.admit(req); !ok {
		return then
	}
	if req.form == formOuter {
		return x.w.extension.Upgrade((*Request)(req), a)
	}
	how := session.Balanced
	if session.MoveToken(req.Head) != "" || req.Head.HasToken(redirectHeader, "followed") {
		// A client that follows redirects reconnects to the balancer URI when it loses its connection.
		how = session.Returns
	}
	return x.accept(req, how, a.Location)
}

// relay admits the client as a session, and hands its connection over to a [relay] to the member that the balancer has
// chosen.
func (x *exchange) relay(req *request, a *Decision) outcome {
	req.purpose = forSession // Unlike a redirect, a relay holds a connection, so the rules for sessions apply.
	if then, ok := x.admit(req); !ok {
		return then
	}
	if x.w.endsDryRun(req.route, &req.Request) {
		return ended
	}
	return x.w.newRelay().start(x, req, a)
}

// balancePlain redirects a plain HTTP request at a balancer URI.
func (x *exchange) balancePlain(req *request) outcome {
	req.form, req.purpose = formPlain, forBalancer
	if then, ok := x.admit(req); !ok {
		return then
	}
	a := x.queryBalancer(req, ClientHTTP, nil)
	then := x.w.res.redirect(nameInHTTP, a)
	if a.Action == ActionRedirect && req.route.Subpaths != nil && !req.isGetOrHead() {
		// Use 307, because a 302 would make clients change the method to GET.
		x.w.res.Status = http.StatusTemporaryRedirect
	}
	return then
}

// serveAt points the request at the local route that the balancer has chosen. It reports false if the resulting target
// is malformed.
func (req *request) serveAt(a *Decision) bool {
	req.target.RerouteToLocal(a.Local)
	req.setTarget(req.target)
	req.cookie, req.alwaysSetsCookie = a.SetCookie, a.AlwaysSetsCookie
	return req.target.Fault == nil
}

// KAAZING Gateway spells the Location header differently for handshakes and for plain HTTP (protocol.md §4.4).
var (
	nameInUpgrade = []byte("location")
	nameInHTTP    = []byte("Location")
)

// nameOfMember is the header of a 101 response that tells the client this member's own URI. It is sent when the
// balancer serves the client locally instead of redirecting it.
var nameOfMember = []byte("Kz-Location")

// redirect prepares a 302 to a.Location, or an error response if no member is available. name is the spelling of the
// Location header.
func (r *response) redirect(name []byte, a *Decision) outcome {
	switch {
	case a.Action == ActionRedirect:
		r.Status = 302
		r.Add(name, a.Location)
		r.Cookies = append(r.Cookies, a.SetCookie)
		return answered
	case a.NoneStatus == 404, a.NoneStatus == 400 && r.upgrade:
		return r.fail(a.NoneStatus, "")
	}
	return r.unavailable()
}

// queryBalancer returns the balancer's decision about req, which is valid until the worker's next query. The decision
// is final once a backend has responded to the handshake, unless the route itself would now refuse the client.
func (x *exchange) queryBalancer(req *request, kind ClientKind, suffix []byte) *Decision {
	w, chosen := x.w, x.admission.decision
	if chosen != nil && x.handshake.hasReachedBackend() && !chosen.Local.Draining.Load() && !chosen.Local.Unbound.Load() {
		return chosen
	}
	w.query = Query{
		Request: req.Head, Client: kind, Secure: x.port.Secure, Suffix: suffix, Path: req.target.Path, Subpath: req.target.Subpath(), Transport: x.t, Avoid: x.admission.tried,
		Chosen: chosen,
	}
	return w.askBalancer(req.route)
}

// redirectInBand completes the handshake, sends a redirect message inside the WebSocket, and closes it
// (protocol.md §3.2). The URI in the message is empty if no member is available.
func (x *exchange) redirectInBand(req *request, a *Decision) outcome {
	w, route, r := x.w, req.route, req.Head
	offered := headers.Offered(r)
	protocol, _ := route.Subprotocols.Choose(offered)
	if a.Action != ActionRedirect {
		a.Location, a.SetCookie = a.Location[:0], a.SetCookie[:0]
	}
	upgradeResponse := wsproto.Answer{
		Protocol: route.Subprotocols.Selected(protocol, offered), Extensions: websocket.Negotiate(r, &route.Route).Lines(),
		Headers: req.withRenewed(req.cors), SetCookie: a.SetCookie, Server: w.server(route), Date: w.Date(), IsKaazing: true,
	}
	w.Out = upgradeResponse.Append(w.Out[:0], r)
	w.Out = websocket.AppendRedirect(w.Out, a.Location)
	x.t.Write(w.Out) // Write only queues the bytes, so that they are sent together with the FIN.
	x.served(&w.res.delivery, 101, 0, false)
	x.end()
	return ended
}

// redirectHeader is the request header in which a client declares its support for redirects. "follow" means that it
// follows them, and reconnects to the balancer after a disconnect. "followed" means that this request results from one.
const redirectHeader = "Kz-Redirect"

// RedirectPreferences holds what a client has declared about redirects in its Kz-Redirect header or its query.
type RedirectPreferences struct {
	// Follows is set if the client follows redirects.
	Follows bool
	// IsOptional is set if the balancer may serve the client directly instead of redirecting it. Clients have to opt
	// in, because some scripts send "Kz-Redirect: follow" only to read the Location header. The older token "always"
	// clears IsOptional.
	IsOptional bool
	// IsMoving is set if the client is migrating from a connection that is still open, and will retry if this attempt
	// fails.
	IsMoving bool
}

// ParseRedirectPreferences returns how the client of r handles redirects, according to its Kz-Redirect header and its
// .kback query parameter.
func ParseRedirectPreferences(r *http1.Request) (w RedirectPreferences) {
	always := false
	r.Each(redirectHeader, func(list []byte) bool {
		for token := range http1.Items(list, ',') {
			switch {
			case http1.EqualFold(token, "follow"):
				w.Follows = true
			case http1.EqualFold(token, "optional"):
				w.IsOptional = true
			case http1.EqualFold(token, "always"):
				always = true
			case http1.EqualFold(token, "moving"):
				w.IsMoving = true
			}
		}
		return true
	})
	back, _ := r.QueryParam(".kback") // Browsers cannot add headers to a handshake, so they use the query.
	w.IsMoving = w.IsMoving || string(back) == "M"
	w.IsOptional = w.IsOptional && !always
	return w
}

// askBalancer passes w.query to the route's balancer, or to the [DryRun] if there is one.
func (w *Worker) askBalancer(route *Route) *Decision {
	if w.dry != nil {
		w.dry.Balance(route, &w.query, &w.decision)
	} else {
		route.Balancer.Balance(&w.query, &w.decision)
	}
	return &w.decision
}
