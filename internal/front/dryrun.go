package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

// A DryRun stands in for everything outside a worker that a request would change or wait for. The worker parses, resolves
// and admits the request with its usual code, and stops where a service would take over.
type DryRun interface {
	// Checked reports the result of a rule. f is nil unless the rule refuses.
	Checked(rule string, route *Route, f *Refusal)
	// Login replaces [Guard.Check]. After false, the request waits forever.
	Login(route *Route, client Client, authorization []byte) (l Login, now bool)
	// AuthServer returns the response of the route's [ForwardAuth] server to v. After the status 0, the request waits forever.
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

// The rules that wait for a login, as a [DryRun] gets their names.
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

// endsDryRun reports whether this is a dry run, which ends where req would get a session.
func (w *Worker) endsDryRun(route *Route, req *session.Request) bool {
	if w.dry != nil {
		w.dry.Open(route, req)
	}
	return w.dry != nil
}
