package front

import (
	"net/http"
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A Balancer answers for a balancer URI.
type Balancer interface {
	// Balance fills a from q. It takes no lock and keeps nothing of either.
	Balance(q *Query, a *Answer)
}

// A Query is what a balancer is asked.
type Query struct {
	Request   *http1.Request
	Client    ClientKind
	Secure    bool
	Path      []byte   // decoded, and without a method in front
	Suffix    []byte   // path behind the balancer's own, from "/;e/" on
	Subpath   []byte   // for the member's accept path, as sent and with a slash in front; empty for none
	Transport Client   // when the client's address is needed
	Avoid     []string // members that were tried for this request and did not let it in
	Admitted  bool     // the request was to be served here, and has waited for its login or its backend
}

// A ClientKind is how a client takes a redirect (protocol.md §4.3).
type ClientKind uint8

const (
	ClientPlain     ClientKind = iota // P: 302 on the upgrade
	ClientDirective                   // L and X with .kl=Y: in-band
	ClientInner                       // X without .kl=Y: 302 inside
	ClientEmulated                    // E: 302 on a WSE create
	ClientHTTP                        // S and H: 302
	ClientEvents                      // S, an EventSource: none
)

// An Action is what is done with a balanced request.
type Action uint8

const (
	ActionNone     Action = iota // no member is available
	ActionRedirect               // send the client to Location
	ActionServe                  // serve here, by Local
	ActionRelay                  // tunnel to Member
)

// An Answer is a balancer's decision. The slices are scratch: Balance appends
// to them after truncating, and they are valid until the next Balance with
// the same Answer.
type Answer struct {
	Action     Action
	Location   []byte // Location value or R-URI; serve: where the client would have been redirected, or empty
	SetCookie  []byte // Set-Cookie value; empty for none
	Local      *Route
	Member     string         // relay: what Query.Avoid calls the member
	Dial       netip.AddrPort // relay: where the member listens
	DialPath   session.Path   // relay: nil when the member's accept URI is plain
	Authority  string         // relay: Host of the member's accept URI
	Method     string         // relay: "" is GET
	Lines      []byte         // relay: further header lines
	Path       string         // relay: path of the member's accept URI, with Query.Subpath
	Client     string         // relay: value of [RelayedClient] for the member
	Patient    bool           // relay: the member may take its time
	NoneStatus int            // status of a refusal: 503, 404 or 400

	AlwaysSetsCookie bool // serve and relay: the client gets SetCookie even if its backend refuses it
}

// balance answers an admitted upgrade request at a balancer URI (protocol.md §4.3). No session comes into being unless
// this member serves or relays the client itself.
func (x *exchange) balance(req *request) outcome {
	kind := ClientPlain
	if v, _ := req.Head.QueryParam(".kl"); string(v) == "Y" {
		kind = ClientDirective
	} else if req.form == formOuter {
		kind = ClientInner
	}
	a := x.ask(req, kind, nil)
	switch {
	case a.Action == ActionServe:
		return x.serveHere(req, a)
	case a.Action == ActionRelay:
		return x.relay(req, a)
	case req.form == formOuter:
		return x.extend(req, a)
	case kind == ClientDirective:
		return x.directive(req, a)
	}
	return x.redirect(nameInUpgrade, a)
}

// serveHere starts the session on this member, as if the client had come to
// the service's own accept: that one's rules hold.
func (x *exchange) serveHere(req *request, a *Answer) outcome {
	if !req.serveAt(a) {
		return x.serve(req)
	}
	req.purpose = forSession
	if a.Local.NoExtended {
		req.form = formHandshake
	}
	if a.Local.Resumption != nil && req.form == formHandshake { // the balancer passes on a return whose owner is gone
		req.resume = resume.ParseHandshake(req.Head)
		if then, ok := x.serveReturn(req); ok {
			return then
		}
	}
	if then, ok := x.admit(req); !ok {
		return then
	}
	if req.form == formOuter {
		return x.extend(req, a)
	}
	came := session.Balanced
	if session.Mover(req.Head) != "" || req.Head.HasToken(redirectHeader, "followed") { // to the address it came to
		came = session.Returns
	}
	return x.accept(req, came, a.Location)
}

// balancePlain answers a plain HTTP request at a balancer URI, in the way it
// came. suffix is what of its path may be sent on.
func (x *exchange) balancePlain(req *request, kind ClientKind, suffix []byte) outcome {
	if then, ok := x.admit(req); !ok {
		return then
	}
	a := x.ask(req, kind, suffix)
	then := x.redirect(nameInHTTP, a)
	if a.Action == ActionRedirect && req.route.Subpaths != nil && !req.isGetOrHead() { // after a 302, clients send GET
		x.w.res.Status = http.StatusTemporaryRedirect
	}
	return then
}

// serveAt gives a request at a balancer the target of the local route of a. It reports false if that is malformed.
func (req *request) serveAt(a *Answer) bool {
	req.target.ServeAt(a.Local)
	req.setTarget(req.target)
	req.cookie, req.alwaysSetsCookie = a.SetCookie, a.AlwaysSetsCookie
	return req.target.Fault == nil
}

// The header's name as KAAZING Gateway writes it (protocol.md §4.4).
var (
	nameInUpgrade = []byte("location")
	nameInHTTP    = []byte("Location")
)

// nameOfMember is the header of a 101 that names the member to a client that was spared its redirect.
var nameOfMember = []byte("Kz-Location")

// redirect redirects a client by the header of that name, or tells it that no member is
// available.
func (x *exchange) redirect(name []byte, a *Answer) outcome {
	r := &x.w.res
	switch {
	case a.Action == ActionRedirect:
		r.Status = 302
		r.Add(name, a.Location)
		r.Cookies = append(r.Cookies, a.SetCookie)
		return answered
	case a.NoneStatus == 404, a.NoneStatus == 400 && r.upgrade:
		return x.fail(a.NoneStatus, "")
	}
	return x.unavailable()
}

func (x *exchange) ask(req *request, kind ClientKind, suffix []byte) *Answer {
	w, waitedAt := x.w, x.admission.waitedAt
	w.query = Query{
		Request: req.Head, Client: kind, Secure: x.port.Secure, Suffix: suffix, Path: req.target.Path, Subpath: req.target.Subpath(), Transport: x.t, Avoid: x.tried,
		Admitted: waitedAt != nil && waitedAt != req.route,
	}
	return w.askBalancer(req.route)
}

// directive lets the handshake succeed and sends the client on inside the
// WebSocket (protocol.md §3.2); without a member the URI is empty.
func (x *exchange) directive(req *request, a *Answer) outcome {
	w, route, r := x.w, req.route, req.Head
	offered := headers.Offered(r)
	protocol, _ := route.Subprotocols.choose(offered)
	if a.Action != ActionRedirect {
		a.Location, a.SetCookie = a.Location[:0], a.SetCookie[:0]
	}
	answer := wsproto.Answer{
		Protocol: route.Subprotocols.selected(protocol, offered), Extensions: wsx.Negotiate(r, route.extensions()).Lines(),
		Headers: req.withRenewed(req.cors), SetCookie: a.SetCookie, Server: w.server(route), Date: w.Date(),
	}
	w.Out = answer.Append(w.Out[:0], r)
	w.Out = wsx.AppendRedirect(w.Out, a.Location)
	w.Out = wsproto.AppendClose(w.Out, wsproto.CodeNormal, nil)
	x.t.Write(w.Out) // leaves with the FIN
	x.served(&w.res.delivery, 101, 0, false)
	x.end()
	return ended
}

// redirectHeader is how a client without the vendor's library says that it follows
// redirects and comes back to the balancer when it loses its connection
// ("follow"), and that it came by one ("followed").
const redirectHeader = "Kz-Redirect"

// RedirectWishes are what a client has declared about redirects.
type RedirectWishes struct {
	// Follows is set if it may be redirected.
	Follows bool
	// IsOptional is set if it also accepts a 101 in place of its redirect. It has to say so, because scripts send "follow" only
	// to read the Location. Those written for release 1.2.0 add "always".
	IsOptional bool
	// IsMoving is set if it keeps its old connection meanwhile, and would try again.
	IsMoving bool
}

// RedirectWishesOf reads the wishes of the client of r.
func RedirectWishesOf(r *http1.Request) (w RedirectWishes) {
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
	back, _ := r.QueryParam(".kback") // a page in a browser sends no header
	w.IsMoving = w.IsMoving || string(back) == "M"
	w.IsOptional = w.IsOptional && !always
	return w
}

func (w *Worker) askBalancer(route *Route) *Answer {
	if w.dry != nil {
		w.dry.Balance(route, &w.query, &w.answer)
	} else {
		route.Balancer.Balance(&w.query, &w.answer)
	}
	return &w.answer
}
