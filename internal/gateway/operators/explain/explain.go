// Package explain says what a gateway would do with a request. It feeds the request's bytes to a worker of its own,
// which has the gateway's routes, and records what the serving code decides. It has no rule of its own, opens no
// connection, and changes no counter or limit.
//
//	Inquiry ─▶ bytes ─▶ front: parse, resolve, admit ─▶ front.DryRun ─▶ Preview of an authenticator, balancer or service ─▶ Explanation
package explain

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/listeners/refusals"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A Gateway is one configuration generation to explain requests against. It need not be running.
type Gateway struct {
	Config    *conf.Config
	Listeners *accept.Listeners
	Refusals  *refusals.Counter
	Front     *front.Options
	ServiceOf func(*conf.Service) session.Service
	// Subrequest previews a request to an authentication server.
	Subrequest func(*conf.ForwardAuth, loophttp.Requester) (to upstream.Preview, head []byte)
}

// A run is the [front.DryRun] of one inquiry.
type run struct {
	Gateway
	q      api.Inquiry
	e      api.Explanation
	loop   dryLoop
	worker *front.Worker

	winners   []*front.Route // the matched routes: a balancer, if any, and the route that serves the request
	login     api.RuleResult // the result and detail of the login that is being checked
	isStopped bool           // a rule has refused the request, or cannot be decided in a dry run
}

// defaultClient is the client address used if the inquiry names none. It is a documentation address (RFC 5737), so a
// rule that allows private networks does not admit it by accident.
var defaultClient = netip.MustParseAddr("203.0.113.1")

// Request explains q. It is safe for any goroutine. If q is invalid, the error is an [*api.Problem].
func Request(g Gateway, q api.Inquiry) (*api.Explanation, error) {
	u, request, err := requestOf(&q)
	if err != nil {
		return nil, &api.Problem{Status: http.StatusBadRequest, Title: err.Error()}
	}
	r := &run{Gateway: g, q: q, e: api.Explanation{Accepts: []api.AcceptMatch{}, Rules: []api.RuleResult{}}}
	r.worker = front.NewDryWorker(&r.loop, g.Front, r, r.refused)
	switch l := accept.ListenerFor(g.Listeners, u); {
	case l == nil:
		r.conclude(api.OutcomeRefuse, "no accept listens at "+u.Authority())
		r.listAccepts(nil)
	case l.Secure != u.Secure(), u.Raw() && l.Raw == nil:
		r.conclude(api.OutcomeRefuse, fmt.Sprintf("the listener at %s does not speak %s", report.Address(l.Addr), u.Scheme))
		r.listAccepts(nil)
		if l.Secure && l.Raw == nil && !u.Raw() {
			r.readResponse(accept.PlainRefusal())
		}
	default:
		r.serve(l, request)
		if l.Verifier != nil && q.User == "" {
			r.requireCertificate(l.Verifier)
		}
	}
	return &r.e, nil
}

// requireCertificate reduces the explanation to the routing and the missing client certificate, since the client would
// not get past the TLS handshake.
func (r *run) requireCertificate(c *conf.Service) {
	e := r.e
	r.e = api.Explanation{
		Outcome: api.OutcomeLogin, Reason: "the TLS handshake requires a client certificate (ssl.verify-client)", Remedy: assumeLogin,
		Listener: e.Listener, Request: e.Request, Client: e.Client, Accepts: e.Accepts, MoreAccepts: e.MoreAccepts,
		Rules: []api.RuleResult{{Rule: "certificate", Service: c.Name, Config: r.positionOf(c, "ssl.verify-client"), Result: "refused"}},
	}
	if cmp.Or(r.winners...) == nil { // no route matches, so report that instead of the missing certificate
		r.e.Outcome, r.e.Reason, r.e.Remedy = e.Outcome, e.Reason, e.Remedy
	}
}

// outcomeOf distinguishes a permanent refusal from a temporary one caused by an outage, a drain or an overload.
func outcomeOf(status int) api.Outcome {
	if status == http.StatusServiceUnavailable {
		return api.OutcomeUnavailable
	}
	return api.OutcomeRefuse
}

func (r *run) conclude(o api.Outcome, reason string) { r.e.Outcome, r.e.Reason = o, reason }

func (r *run) serve(l *accept.DryListener, request []byte) {
	client := defaultClient
	if l.Addr.Addr().IsLoopback() {
		client = l.Addr.Addr()
	}
	conn := &dryConn{Remote: netip.AddrPortFrom(cmp.Or(r.q.Client, client).Unmap(), 0), Local: l.Addr}
	r.e.Listener, r.e.Client = report.Address(l.Addr), conn.Remote.Addr().String()
	if l.Raw != nil {
		r.winners = append(r.winners, l.Raw)
		if req, _, _ := r.worker.AdmitStream(conn, l.Raw); req != nil {
			r.Open(l.Raw, req)
		}
		r.listAccepts(l)
		return
	}
	r.worker.Open(conn, l.Port).Data(request)
	if t, req := r.worker.LastRequest(); t != nil {
		r.e.Request, r.e.Client = fmt.Sprintf("%s %s%s", t.Method, t.Authority, cmp.Or(string(t.RawPath), string(req.Head.RawPath))), req.Client.RemoteAddr().Addr().String()
		r.winners = append(r.winners, t.Route)
		r.listAccepts(l)
	}
	r.readResponse(conn.Written)
}

// readResponse completes the explanation with what the gateway has written to the client.
func (r *run) readResponse(written []byte) {
	e := &r.e
	line, headers := splitHead(strings.TrimPrefix(string(written), continueResponse))
	_, _ = fmt.Sscanf(line, "%s %d", new(string), &e.Status) // it stays 0 without a response
	e.Headers = slices.DeleteFunc(headers, func(h string) bool { return strings.HasPrefix(h, "Date:") })
	r.hideResponseHeaders(e.Headers)
	switch {
	case e.Outcome != "":
	case e.Status >= http.StatusBadRequest:
		e.Outcome = outcomeOf(e.Status)
	case e.Status >= http.StatusMultipleChoices:
		e.Outcome = api.OutcomeRedirect
	case e.Status >= http.StatusOK:
		e.Outcome = api.OutcomeServe
	default:
		r.conclude(api.OutcomeUnknown, "the request is incomplete, or continues a session")
	}
}

// maxLosers bounds the non-matching accept URIs in an explanation, since a gateway may have thousands.
const maxLosers = 20

var mismatches = [...]string{
	accept.Outranked: "another accept takes precedence", accept.OtherProtocol: "it takes only WebSockets", accept.OtherPath: "another path",
	accept.OtherHost: "another host", accept.OtherListener: "another scheme, address or port",
}

func (r *run) listAccepts(l *accept.DryListener) {
	t, _ := r.worker.LastRequest()
	type ranked struct {
		api.AcceptMatch
		rank accept.Mismatch
	}
	var list []ranked
	for _, route := range r.Refusals.Routes() {
		at := r.Refusals.ByRoute[route]
		m := ranked{AcceptMatch: api.AcceptMatch{URI: route.Accept, Service: route.Name, Config: report.Place(at.Accept.Pos), Result: "loses"}}
		switch {
		case slices.Contains(r.winners, route):
			m.rank, m.Result = -2, "wins"
		case t != nil && slices.Contains(t.Owners, route):
			m.rank, m.Result, m.Reason = -1, "owner", "its rules apply too, since a backend may take the URL for one of its own"
		default:
			m.rank = l.Mismatch(at.Service, at.Accept, route, t)
			m.Reason = mismatches[m.rank]
			r.e.MoreAccepts++
		}
		list = append(list, m)
	}
	slices.SortStableFunc(list, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	r.e.MoreAccepts = max(r.e.MoreAccepts-maxLosers, 0)
	for _, m := range list[:len(list)-r.e.MoreAccepts] {
		r.e.Accepts = append(r.e.Accepts, m.AcceptMatch)
	}
}
