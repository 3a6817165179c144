package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

// A DryRun traces a request through a worker without side effects, for "kzfast explain". The worker parses, routes and
// admits the request with its usual code, but calls these methods instead of login servers, balancers and services.
type DryRun interface {
	// Checked reports the result of a rule. f is nil unless the rule refuses.
	Checked(rule string, route *Route, f *Refusal)
	// Login replaces [Guard.Check]. If it reports false, the request goes no further.
	Login(route *Route, client Client, authorization []byte) (l Login, now bool)
	// AuthServer returns the response of the route's [ForwardAuth] server to v. If the status is 0, the request goes no
	// further.
	AuthServer(route *Route, v httpsite.Requester) (status int, fields []http1.Field)
	// Balance replaces [Balancer.Balance].
	Balance(route *Route, q *Query, a *Answer)
	// Visit replaces the route's site.
	Visit(route *Route, v httpsite.Visit) httpsite.Visitor
	// Open replaces the start of a session, a relay or a tunnel.
	Open(route *Route, r *session.Request)
}

// NewDryWorker returns a worker for one dry run. It may use the routes of a running gateway from any goroutine, and knows
// none of its sessions. refused is as in [Options].
func NewDryWorker(l session.Loop, o *Options, d DryRun, refused func(*Refusal)) *Worker {
	w := NewWorker(l, 0, &Options{
		Server: o.Server, Responses: o.Responses, Head: o.Head, RequestIDHeader: o.RequestIDHeader, Full: o.Full, Current: o.Current, Refused: refused,
	})
	w.dry = d
	return w
}

// LastRequest returns the latest HTTP request. The target is nil if none has been parsed.
func (w *Worker) LastRequest() (*target, *session.Request) {
	return w.request.target, &w.request.Request
}

// These are the names under which [DryRun.Checked] reports the two authentication rules.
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
