package balancers

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/listeners/refusals"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// The clients of the tables.
var testClients = map[string]struct {
	kind   front.ClientKind
	scheme string
	header string
}{
	"ordinary":        {front.ClientPlain, "ws", ""},
	"follower":        {front.ClientPlain, "ws", "Kz-Redirect: follow\r\n"},
	"Go client":       {front.ClientPlain, "ws", "Kz-Redirect: follow, optional\r\n"},
	"relayed":         {front.ClientPlain, "ws", "Kz-Relayed-Client: none\r\n"},
	"moving":          {front.ClientPlain, "ws", "Kz-Redirect: moving\r\n"},
	"KAAZING":         {front.ClientDirective, "ws", ""},
	"extended":        {front.ClientInner, "ws", "Sec-WebSocket-Protocol: x-kaazing-handshake\r\n"},
	"emulated":        {front.ClientEmulated, "ws", ""},
	"HTTP":            {front.ClientHTTP, "http", ""},
	"EventSource":     {front.ClientEvents, "sse", ""},
	"events follower": {front.ClientEvents, "sse", "Kz-Redirect: follow\r\n"},
	"events returner": {front.ClientEvents, "sse", "Last-Event-ID: 7\r\n"},
}

// A situation is a client at the member "here", in a cluster with the member "there".
type situation struct {
	client string
	mode   conf.BalancerMode
	policy balance.Policy
	facts  string // separated by commas
}

func (s situation) has(fact string) bool { return strings.Contains(s.facts, fact) }

func (s situation) table(uri, scheme string) *balance.Directory {
	table := balance.New(balance.Options{SelfID: "here", Even: s.has("rebalancing")})
	for i, member := range []string{"here", "there", "lost"} {
		advert := balance.Advert{State: balance.Up, Conns: 10000, Entries: []balance.Entry{
			{Balance: uri, Service: "s", Type: "echo", Targets: []string{fmt.Sprintf("%s://127.0.0.%d:80/", scheme, i+1)}},
		}}
		if s.has("busy " + member) {
			advert.Conns *= 2
		}
		if s.has("draining " + member) {
			advert.State = balance.Draining
		}
		if member != "lost" || s.has("storm") {
			table.Set(member, &advert)
		}
	}
	table.Drop("lost")
	return table
}

func (s situation) build(t testing.TB) (*balancer, *front.Query) {
	t.Helper()
	c := testClients[s.client]
	if s.has("TLS") { // this member has no means to relay over TLS
		c.scheme = "wss"
	}
	uri, route, log := c.scheme+"://public:80/", new(front.Route), slog.New(slog.DiscardHandler)
	all := &Balancers{Relays: new(backends.Relays), known: time.Minute, Options: Options{
		Config: new(conf.Config), Table: s.table(uri, c.scheme), Log: log, Refusals: refusals.New("", log, nil, nil, nil),
		RouteOf:   map[string]*front.Route{c.scheme + "://127.0.0.1:80/": route},
		Full:      func() bool { return s.has("full") },
		OverLimit: func() bool { return s.has("over the limit") },
		Newcomers: func(time.Duration) []string { return []string{"here"} },
	}}
	all.Refusals.Watch(route, new(conf.Service), new(conf.Accept))
	b := &balancer{
		counts: new(counts), all: all, Route: new(front.Route), uri: uri, class: balance.ClassOf(c.scheme),
		mode: s.mode, policy: s.policy, none: 503, unserved: s.has("unserved"),
	}
	if s.has("login") {
		b.Route.Authenticator = struct{ front.Authenticator }{}
	}
	q := &front.Query{Request: new(http1.Request), Client: c.kind, Secure: s.has("TLS"), Transport: simulatedClient{}}
	if s.has("chosen") {
		q.Chosen = &front.Decision{Action: front.ActionServe, Target: c.scheme + "://127.0.0.1:80/"}
	}
	if s.has("tried there") {
		q.Avoid = []string{"there"}
	}
	if _, err := q.Request.Parse([]byte("GET / HTTP/1.1\r\nHost: public\r\n"+c.header+"\r\n"), http1.Limits{}); err != nil {
		t.Fatal(err)
	}
	return b, q
}

// expect compares all that happens to 200 such clients with want.
func (s situation) expect(t *testing.T, want string) {
	t.Helper()
	b, q := s.build(t)
	var outcomes []string
	var a front.Decision
	for range 200 {
		b.Balance(q, &a)
		outcome := actions[a.Action]
		switch {
		case a.Action == front.ActionNone:
			outcome = fmt.Sprint(a.NoneStatus)
		case a.Action == front.ActionRedirect && strings.Contains(string(a.Location), "127.0.0.1"):
			outcome = "redirect here"
		}
		outcomes = append(outcomes, outcome)
	}
	slices.Sort(outcomes)
	if got := strings.Join(slices.Compact(outcomes), " or "); got != want {
		t.Errorf("%+v: %s, want %s", s, got, want)
	}
}

// The table "Modes" of docs/reference/balancer.md: how a client gets to another member.
func TestModes(t *testing.T) {
	for _, row := range []struct{ client, auto, relay, redirect string }{
		{"ordinary", "relay", "relay", "redirect"},
		{"follower", "redirect", "relay", "redirect"},
		{"Go client", "redirect", "relay", "redirect"},
		{"KAAZING", "redirect", "relay", "redirect"},
		{"extended", "redirect", "relay", "redirect"},
		{"emulated", "redirect", "redirect", "redirect"},
		{"HTTP", "redirect", "redirect", "redirect"},
		{"EventSource", "relay", "relay", "redirect"},
		{"events follower", "redirect", "relay", "redirect"},
	} {
		situation{row.client, conf.RedirectOrRelay, balance.Auto, "draining here"}.expect(t, row.auto)
		situation{row.client, conf.RelayAll, balance.Auto, "draining here"}.expect(t, row.relay)
		situation{row.client, conf.RedirectAll, balance.Auto, "draining here"}.expect(t, row.redirect)
	}
}

// The table "Policies" of the same page: which member is chosen.
func TestPolicies(t *testing.T) {
	for _, row := range []struct {
		policy                    balance.Policy
		facts, follower, ordinary string
	}{
		{balance.Auto, "busy here", "redirect or redirect here", "serve"},
		{balance.LeastConnections, "busy there", "redirect here", "serve"},
		{balance.LeastConnections, "busy here", "redirect", "relay"},
		{balance.Random, "", "redirect or redirect here", "serve"},
		{balance.Random, "busy here", "redirect or redirect here", "relay"},
		{balance.RoundRobin, "", "redirect or redirect here", "relay or serve"},
		{balance.Weighted, "", "redirect or redirect here", "relay or serve"},
		{balance.Local, "busy here", "redirect here", "serve"},
	} {
		situation{"follower", conf.RedirectOrRelay, row.policy, row.facts}.expect(t, row.follower)
		situation{"ordinary", conf.RedirectOrRelay, row.policy, row.facts}.expect(t, row.ordinary)
	}
}

// The table "Exceptions" of the same page.
func TestExceptions(t *testing.T) {
	const auto = conf.RedirectOrRelay
	for s, want := range map[situation]string{
		{"Go client", auto, balance.Auto, ""}:                                       "redirect or serve",
		{"Go client", auto, balance.Auto, "storm"}:                                  "serve",
		{"Go client", auto, balance.Auto, "storm, full"}:                            "redirect or redirect here",
		{"Go client", auto, balance.Random, "storm"}:                                "redirect or redirect here",
		{"follower", auto, balance.Auto, "storm"}:                                   "redirect or redirect here",
		{"ordinary", auto, balance.RoundRobin, "full"}:                              "serve",
		{"ordinary", auto, balance.Auto, "full, over the limit"}:                    "503",
		{"ordinary", auto, balance.Auto, "full, draining here"}:                     "503",
		{"ordinary", auto, balance.RoundRobin, "chosen, draining here"}:             "relay",
		{"ordinary", auto, balance.RoundRobin, "chosen"}:                            "serve",
		{"ordinary", auto, balance.RoundRobin, "tried there"}:                       "serve",
		{"ordinary", auto, balance.Auto, "draining here, tried there"}:              "503",
		{"ordinary", auto, balance.RoundRobin, "TLS"}:                               "serve",
		{"ordinary", auto, balance.Auto, "TLS, draining here"}:                      "redirect",
		{"ordinary", conf.RelayAll, balance.Auto, "TLS, draining here"}:             "503",
		{"extended", conf.RelayAll, balance.Auto, "login, draining here"}:           "redirect",
		{"ordinary", conf.RelayAll, balance.Auto, "login, draining here"}:           "relay",
		{"moving", auto, balance.Local, "rebalancing, busy here"}:                   "503",
		{"moving", auto, balance.Local, "rebalancing, busy here, chosen"}:           "serve",
		{"relayed", auto, balance.RoundRobin, ""}:                                   "serve",
		{"relayed", conf.RelayAll, balance.LeastConnections, "busy here"}:           "serve",
		{"relayed", auto, balance.Auto, "draining here"}:                            "503",
		{"relayed", auto, balance.Auto, "draining here, unserved"}:                  "503",
		{"relayed", auto, balance.Auto, "full, over the limit"}:                     "503",
		{"moving", auto, balance.Local, "busy here"}:                                "serve",
		{"events returner", auto, balance.Auto, ""}:                                 "relay", // this member is new to the feed
		{"events returner", auto, balance.Auto, "draining there"}:                   "serve",
		{"follower", auto, balance.Auto, "draining here, draining there"}:           "503",
		{"follower", auto, balance.Auto, "draining here, draining there, unserved"}: "404",
	} {
		s.expect(t, want)
	}
}

func TestExplainGivesTheDecisionAndItsReason(t *testing.T) {
	const auto = conf.RedirectOrRelay
	for s, want := range map[situation]decision{
		{"ordinary", auto, balance.Auto, "draining here"}:                 {action: front.ActionRelay, reason: reasonOrdinary},
		{"ordinary", conf.RedirectAll, balance.Auto, ""}:                  {action: front.ActionRedirect, reason: reasonMode},
		{"HTTP", auto, balance.Auto, ""}:                                  {action: front.ActionRedirect, reason: reasonHTTP},
		{"ordinary", auto, balance.Auto, "TLS, draining here"}:            {action: front.ActionRedirect, reason: reasonNoRelay},
		{"ordinary", auto, balance.Auto, "full"}:                          {action: front.ActionServe, reason: reasonFull},
		{"ordinary", auto, balance.Auto, "full, over the limit"}:          {reason: reasonFull},
		{"ordinary", auto, balance.Auto, "draining here, draining there"}: {reason: reasonNoTarget},
	} {
		b, q := s.build(t)
		b.all.list, b.conf = []*balancer{b}, new(conf.BalancerProperties)
		got, err := b.all.Explain(api.Question{Balancer: b.uri, Secure: q.Secure})
		if err != nil || got.Action != actions[want.action] || got.Reason != string(want.reason) {
			t.Errorf("%+v: %+v, %v; want %+v", s, got, err, want)
		}
	}
}

func TestServingAndRedirectingAllocateNothing(t *testing.T) {
	for _, client := range []string{"ordinary", "follower", "Go client"} {
		b, q := situation{client, conf.RedirectOrRelay, balance.Auto, ""}.build(t)
		var a front.Decision
		if n := testing.AllocsPerRun(1000, func() { b.Balance(q, &a) }); n != 0 {
			t.Errorf("%s: %v allocations", client, n)
		}
	}
}
