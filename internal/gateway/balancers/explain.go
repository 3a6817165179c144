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

// trials is how many clients are imagined to tell the chance of each target.
const trials = 1000

var actions = map[front.Action]string{
	front.ActionNone: "none", front.ActionRedirect: "redirect", front.ActionServe: "serve", front.ActionRelay: "relay",
}

// Explain implements [admin.Balancer]. It calls [decide] with trial queries, which the table does not count.
func (l *Balancers) Explain(question api.Question) (c api.Choice, err error) {
	i := slices.IndexFunc(l.list, func(b *balancer) bool { return b.uri == question.Balancer })
	if i < 0 {
		return c, &api.Problem{Status: http.StatusNotFound, Title: fmt.Sprintf("this member has no balancer %q", question.Balancer), Detail: "use its accept URI, as listed by 'kzfast balancer'"}
	}
	b := l.list[i]
	sq, err := imagine(&question, b.class)
	if err != nil {
		return c, &api.Problem{Status: http.StatusBadRequest, Title: err.Error()}
	}
	c, _ = b.explain(sq)
	return c, nil
}

func (b *balancer) explain(sq *front.Query) (c api.Choice, d decision) {
	f, targets := b.facts(sq, time.Now()), clientTable{b, sq.Transport}
	f.query.Trial, f.query.Counted = 1, true
	q, d := f.query, decide(&f, targets)
	c.Action, c.Reason = actions[d.action], string(d.reason)
	if d.target != nil {
		c.Target = d.target.URI
	}
	sent := make(map[*balance.Target]int)
	for f.query.Cookie = (balance.Cookie{}); f.query.Trial <= trials; f.query.Trial++ {
		sent[decide(&f, targets).target]++
	}
	_, prospects := b.all.Table.Survey()
	for _, p := range prospects[b.uri] {
		verdict := api.Verdict{Target: p.URI, Member: p.Member, Chance: float64(sent[p.Target]) / trials, Reason: b.all.Table.Why(&q, &p)}
		if verdict.Reason == "" {
			verdict.Reason = b.speaks(&q, &p, d, verdict.Chance)
		}
		c.Reasons = append(c.Reasons, verdict)
	}
	return c, d
}

// speaks says what decides between the targets that are in order.
func (b *balancer) speaks(q *balance.Query, p *balance.Prospect, d decision, chance float64) string {
	chosen, here := p.Target == d.target, d.action == front.ActionServe
	switch {
	case d.reason == reasonFull:
		return string(d.reason)
	case q.Cookie.Outcome(p.Target) == balance.Hit && chosen:
		return "the affinity cookie names its member"
	case q.Cookie.Outcome(p.Target) == balance.Hit && here && b.affinity == balance.ByFreeCookie:
		return "the affinity cookie names its member, but following it would need a relay; set <kz:balancer.affinity> to cookie to allow that"
	case q.Cookie.Outcome(p.Target) == balance.Hit:
		return "the affinity cookie names its member, but the client has just left that member, or it is busier than the others"
	case here && chosen && (b.policy == balance.Auto || b.policy == balance.Local):
		return "this member serves its clients locally"
	case here && chosen:
		return "this member serves the client locally, as it is no busier than the others"
	case here:
		return "the client is served by the member that it connected to"
	case chance == 0:
		return "its member is busier than the others, or cannot be reached from here"
	case b.affinity == balance.ByCookieOrAddress && q.Client.IsValid():
		return "the client's address hashes to its member"
	}
	return "the policy " + conf.Word(b.conf.Policy) + " may choose it"
}

// An imagined client has an address and nothing else.
type imagined netip.Addr

// RemoteAddr implements [front.Client].
func (i imagined) RemoteAddr() netip.AddrPort { return netip.AddrPortFrom(netip.Addr(i), 0) }

// imagine makes the request of the client that is asked about. It follows redirects only
// when it is no plain WebSocket.
func imagine(question *api.Question, class balance.Class) (*front.Query, error) {
	sq := &front.Query{Request: new(http1.Request), Secure: question.Secure, Transport: imagined(question.Client)}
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
