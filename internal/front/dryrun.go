package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// A DryRun traces a request through a worker without side effects, for "kzfast explain". The worker parses, routes and
// admits the request with its usual code, but calls these methods instead of login servers, balancers and services.
type DryRun interface {
	// Checked reports the result of the named access check at route. f says why the request is refused, and is nil
	// otherwise.
	Checked(rule string, route *Route, f *Refusal)
	// Login simulates the check of the client's credentials. If now is false, the trace stops here.
	Login(route *Route, client Client, authorization []byte) (l Login, now bool)
	// AuthServer returns the response of the route's [ForwardAuth] server to v. If the status is 0, the request goes no
	// further.
	AuthServer(route *Route, v loophttp.Requester) (status int, fields []http1.Field)
	// Balance simulates the choice of a cluster member for the request q, and writes it into a.
	Balance(route *Route, q *Query, a *Decision)
	// Serve is called instead of the route's HTTP handler, and returns the request handler for further events.
	Serve(route *Route, rc loophttp.RequestContext) loophttp.RequestHandler
	// Open is called where a real request would start a session, a relay to another member, or a reverse tunnel.
	Open(route *Route, r *session.Request)
}

// NewDryWorker returns a worker that traces one request without side effects, and reports each step to d. It calls
// refused if the request is rejected. It may use the routes of a running gateway from any goroutine, but sees none of
// its sessions.
func NewDryWorker(l session.Loop, o *Options, d DryRun, refused func(*Refusal)) *Worker {
	w := NewWorker(l, 0, &Options{
		Server: o.Server, Responses: o.Responses, Head: o.Head, RequestIDHeader: o.RequestIDHeader, Full: o.Full, Current: o.Current, Refused: refused,
		Extension: o.Extension,
	})
	w.dry = d
	return w
}

// IsDry reports whether w belongs to a [DryRun].
func (w *Worker) IsDry() bool { return w.dry != nil }

// LastRequest returns the routing result and the parsed form of the worker's latest HTTP request. The routing result is
// nil if no request has been parsed.
func (w *Worker) LastRequest() (*target, *session.Request) {
	return w.request.target, &w.request.Request
}

// [DryRun.Checked] reports the login check and the forward authentication check under these names.
const (
	RuleLogin       = "login"
	RuleForwardAuth = "forward-auth"
)

var ruleNames = [numRules]string{
	ruleCertificate: "certificate", ruleNetwork: "network", ruleRate: "rate", rulePath: "path", ruleAvailable: "available", ruleOwners: "owner",
	ruleOrigin: "origin", ruleBody: "body", ruleForwardAuth: RuleForwardAuth, ruleLogin: RuleLogin, ruleProtocol: "protocol", ruleDrain: "drain",
	ruleMemory: "memory", ruleConnections: "connections",
}

func (w *Worker) reportRule(r rule, req *request, v verdict) {
	if v == refused {
		w.dry.Checked(ruleNames[r], req.route, &req.refusal)
	} else {
		w.dry.Checked(ruleNames[r], req.route, nil)
	}
}

// endsDryRun reports whether this is a dry run, and if so tells the [DryRun] that req would get a session. The caller
// must then stop.
func (w *Worker) endsDryRun(route *Route, req *session.Request) bool {
	if w.dry != nil {
		w.dry.Open(route, req)
	}
	return w.dry != nil
}
