package balancers

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// numPreviews is the number of simulated clients from which the probability of each target is estimated.
const numPreviews = 1000

var actions = map[front.Action]string{
	front.ActionNone: "none", front.ActionRedirect: "redirect", front.ActionServe: "serve", front.ActionRelay: "relay",
}

// Explain implements [admin.Balancer]. It reports where a client would be sent and why, without changing the balancing
// state.
func (l *Balancers) Explain(question api.Question) (c api.Choice, err error) {
	i := slices.IndexFunc(l.list, func(b *balancer) bool { return b.uri == question.Balancer })
	if i < 0 {
		return c, &api.Problem{Status: http.StatusNotFound, Title: fmt.Sprintf("this member has no balancer %q", question.Balancer), Detail: "use its accept URI, as listed by 'kzfast balancer'"}
	}
	b := l.list[i]
	sq, err := simulateQuery(&question, b.class)
	if err != nil {
		return c, &api.Problem{Status: http.StatusBadRequest, Title: err.Error()}
	}
	c, _ = b.explain(sq)
	return c, nil
}

func (b *balancer) explain(sq *front.Query) (c api.Choice, d decision) {
	f, targets := b.facts(sq, time.Now()), clientTable{b, sq.Transport}
	f.query.Preview = 1
	q, d := f.query, decide(&f, targets)
	q.Visitor = d.clientID
	c.Action, c.Reason = actions[d.action], string(d.reason)
	if d.target != nil {
		c.Target = d.target.URI
	}
	sent := make(map[*balance.Target]int)
	// Estimate the probabilities for a client without a cookie. Keep the cookie if the chosen member is avoided as
	// unhealthy, because its probability would otherwise be 0.
	if d.target == nil || !b.all.Table.Avoids(d.target.Member) {
		f.query.Cookie = balance.Cookie{}
	}
	for ; f.query.Preview <= numPreviews; f.query.Preview++ {
		sent[decide(&f, targets).target]++
	}
	redirects, _ := f.redirects()
	staysConnected := !redirects && d.action != front.ActionRedirect
	_, prospects := b.all.Table.Survey()
	for _, p := range prospects[b.uri] {
		verdict := api.Verdict{Target: p.URI, Member: p.Member, Chance: float64(sent[p.Target]) / numPreviews, Reason: b.all.Table.Why(&q, &p, staysConnected, d.target)}
		if verdict.Reason == "" {
			verdict.Reason = b.explainEligible(&q, &p, d, verdict.Chance)
		}
		if staysConnected && p.Standing == balance.Unreached {
			verdict.Reason += "; redirects avoid it, because " + p.Reason()
		}
		c.Reasons = append(c.Reasons, verdict)
	}
	return c, d
}

// explainEligible explains why the eligible target p was or was not chosen in the decision d. chance is the target's
// estimated probability.
func (b *balancer) explainEligible(q *balance.Query, p *balance.Prospect, d decision, chance float64) string {
	chosen, here := p.Target == d.target, d.action == front.ActionServe
	isNamed := q.Cookie.Outcome(p.Target) == balance.Hit
	switch {
	case d.reason == reasonFull:
		return string(d.reason)
	case isNamed && chosen:
		return "the affinity cookie names its member"
	case isNamed && d.target != nil && d.target.Member == p.Member:
		return "the affinity cookie names its member, which has several targets"
	case isNamed:
		return "the affinity cookie names its member, but it cannot be reached from here"
	case here && chosen && (b.policy == balance.Auto || b.policy == balance.Local):
		return "this member serves its clients locally"
	case here && chosen:
		return "this member serves the client locally, as it is no busier than the others"
	case here:
		return "the client is served by the member that it connected to"
	case !chosen && d.target != nil && q.Cookie.Outcome(d.target) == balance.Hit:
		return "the affinity cookie names another member"
	case b.affinity == balance.ByCookieOrAddress && q.Client.IsValid() && chance == 0:
		return "the client's address hashes to another member, or this one is busier than the others"
	case b.affinity == balance.ByCookieOrAddress && q.Client.IsValid():
		return "the client's address hashes to its member"
	case chance == 0:
		return "its member is busier than the others, or cannot be reached from here"
	}
	return "the policy " + conf.Word(b.conf.Policy) + " may choose it"
}

// A simulatedClient is a simulated client that has only an IP address.
type simulatedClient netip.Addr

// RemoteAddr implements [front.Client].
func (i simulatedClient) RemoteAddr() netip.AddrPort { return netip.AddrPortFrom(netip.Addr(i), 0) }

// simulateQuery builds the balancer query for the simulated client that question describes. A WebSocket client is
// assumed not to follow redirects.
func simulateQuery(question *api.Question, class balance.Class) (*front.Query, error) {
	sq := &front.Query{Request: new(http1.Request), Secure: question.Secure, Transport: simulatedClient(question.Client)}
	switch kind := question.Kind; {
	case kind != "" && kind != "ws" && kind != "http" && kind != "sse":
		return nil, fmt.Errorf("kind %q must be ws, http or sse", kind)
	case kind == "sse", kind == "" && class == balance.SSE:
		sq.Client = front.ClientEvents
	case kind == "http", kind == "" && class == balance.HTTP:
		sq.Client = front.ClientHTTP
	}
	if strings.ContainsAny(question.Cookie, "\r\n") {
		return nil, errors.New("a cookie must be a single line")
	}
	head := "GET / HTTP/1.1\r\nHost: balancer\r\n"
	if question.Cookie != "" {
		head += "Cookie: " + question.Cookie + "\r\n"
	}
	_, err := sq.Request.Parse([]byte(head+"\r\n"), http1.Limits{})
	return sq, err
}
