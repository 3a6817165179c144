//go:build linux

package browser

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/util/build"
)

// A madeUp is a member whose gateway is made up and whose administration is real: the
// Command Center is shown with it, as lively as in a large cluster.
type madeUp struct {
	cluster *madeUpCluster
	index   int
	began   time.Time
	journal record.Journal
	server  *admin.Server
	calls   net.Listener

	isShuttingDown atomic.Bool

	mu       sync.Mutex
	state    api.State
	since    time.Time
	sessions []api.Session
	stopped  map[string]bool // services
	disabled map[string]bool // balancer and target
	drained  map[string]bool // back ends
	troubles []api.Trouble
}

type madeUpCluster struct {
	members      []*madeUp
	avoidsOthers atomic.Bool
}

// newMadeUpCluster starts members that share a number of sessions, until ctx ends.
func newMadeUpCluster(ctx context.Context, members, sessions int) (*madeUpCluster, error) {
	c := &madeUpCluster{}
	for i := range members {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { l.Close() })
		m := &madeUp{cluster: c, index: i, began: time.Now().Add(-time.Duration(30+7*i) * time.Hour), calls: l, state: api.Up, stopped: map[string]bool{}, disabled: map[string]bool{}, drained: map[string]bool{}}
		m.since = m.began
		m.connect(sessions / members)
		m.server = admin.New(admin.Options{Members: m, Services: m, Balancer: m, Sessions: m, Settings: m, Steering: m, Doctor: m, Troubles: m, Journal: &m.journal, Users: madeUpUsers{}, Keys: [][]byte{[]byte("of the made-up cluster")}, Logger: slog.New(slog.DiscardHandler)})
		c.members = append(c.members, m)
	}
	for _, m := range c.members {
		m.journal.Add(api.Event{Member: m.id(), Kind: "server.started", Severity: api.Info, Text: "the member has started with 6 services"})
		go m.server.Run(ctx)
		go func() { _ = m.server.ServeMembers(provenListener{m.calls}) }()
	}
	return c, nil
}

// A provenListener takes every caller for one that has a key of the cluster.
type provenListener struct{ net.Listener }

type provenCall struct{ net.Conn }

func (provenCall) Private() bool { return true }

func (l provenListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return provenCall{c}, nil
}

// madeUpUsers are ann, who may change everything, and eve, who may look.
type madeUpUsers struct{}

func (madeUpUsers) Login(name, password string, _ netip.Addr) (string, api.Role, error) {
	role := map[string]api.Role{"ann": api.Administrator, "eve": api.Viewer}[name]
	if role == "" || password != chrome.MadeUpPassword {
		return "", "", access.ErrPassword
	}
	return name, role, nil
}

func (madeUpUsers) Account(who string, _ api.Role) (string, bool) { return who, true }

func (m *madeUp) id() string { return fmt.Sprintf("tcp://10.0.0.%d:5942", m.index+1) }

func (m *madeUp) connect(n int) {
	names := []string{"ann", "bob", "carla", "dmitri", "erin", "fatima", "george", ""}
	services := []string{"echo", "echo", "quotes", "quotes", "quotes", "news", "wiki"}
	for i := range n {
		user := names[(i*7+m.index)%len(names)]
		if user != "" {
			user = fmt.Sprintf("%s.%d", user, i%97)
		}
		if i == 0 {
			user = chrome.HostileUser
		}
		service := services[i%len(services)]
		transport := "ws"
		if service == "wiki" {
			transport = "http"
		} else if i%13 == 0 {
			transport = "wse"
		}
		opened := time.Now().Add(-time.Duration(i) * 1700 * time.Millisecond)
		m.sessions = append(m.sessions, api.Session{
			Member: m.id(), ID: uint32(i + 1), Service: service, Type: "proxy", Transport: transport, User: user,
			Client: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(20 + m.index), byte(i >> 8), byte(i)}), uint16(40000+i%20000)),
			Opened: opened, Active: time.Now().Add(-time.Duration(i%50) * time.Second),
			BytesIn: uint64(i * 7919 % 100_000), BytesOut: uint64(i*104_729) % 90_000_000, MessagesIn: uint64(i % 900), MessagesOut: uint64(i * 31 % 70_000), Balanced: i%3 > 0,
		})
	}
}

// grown is a total that grows by about rate a second, now faster, now slower.
func (m *madeUp) grown(rate, phase float64) uint64 { return m.at(time.Now()).grown(rate, phase) }

func (m *madeUp) at(now time.Time) moment {
	return moment{now.Sub(m.began).Seconds(), float64(m.index)}
}

// A moment of a member is what its made-up figures depend on.
type moment struct{ seconds, member float64 }

func (t moment) grown(rate, phase float64) uint64 {
	return uint64(rate * (t.seconds + 12*math.Sin(t.seconds/23+phase+t.member) + 2*math.Sin(t.seconds/3+phase)/3))
}

func (t moment) wave(low, high, period float64) float64 {
	return low + (high-low)*(1+math.Sin(t.seconds/period+t.member))/2
}

// figures are those of a member with about n sessions.
func (t moment) figures(n int) *api.Figures {
	if n > 100 {
		n += int(t.wave(-float64(n)/40, float64(n)/40, 30))
	}
	const k = 1.3
	return &api.Figures{
		Sessions: n, OpenedTotal: t.grown(19*k, 0), ClosedTotal: t.grown(18*k, 1), RequestsTotal: t.grown(33*k, 2), RedirectsTotal: t.grown(14*k, 3), RefusedTotal: t.grown(.4*k, 4),
		BytesInTotal: t.grown(240_000*k, 5), BytesOutTotal: t.grown(3_100_000*k, 6), MessagesIn: t.grown(900*k, 5), MessagesOut: t.grown(14_000*k, 6),
		HandshakeP99: t.wave(.0021, .0064, 11), Connections: n + 12, QueuedBytes: int64(t.wave(0, 90_000, 8)), CPU: t.wave(.09, .31, 17), Memory: uint64(t.wave(310e6, 360e6, 90)),
		MemoryLimit: 2 << 30, Files: n + 41, FilesLimit: 65536, Goroutines: 64, LoopLag: t.wave(.00008, .0009, 5),
		NewSessionsTotal: t.grown(12*k, 0), ServerErrorsTotal: t.grown(.4*k, 7),
	}
}

func (m *madeUp) Self() api.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.at(time.Now()).figures(len(m.sessions))
	return api.Member{
		ID: m.id(), Name: fmt.Sprintf("member-%d", m.index+1), Instance: fmt.Sprintf("%016x", m.began.UnixNano()), Self: true, State: m.state, Since: m.since,
		Linked: true, Version: build.This().Release, Started: m.began, Sessions: f.Sessions, RTT: .00042,
		Process: &api.Process{Host: fmt.Sprintf("gw-%d.example.com", m.index+1), PID: 2140 + m.index, Go: "go1.26.8", System: "linux/amd64", Config: "/etc/kzfast/member.xml", ConfigHash: "9f2c41d07a", Time: time.Now()},
		Figures: f, ShuttingDown: m.isShuttingDown.Load(),
	}
}

const madeUpSymptom = "the last 230 clients of its service chat have failed"

func (m *madeUp) ShowOutcomes(list []api.Member) {
	for i := range list {
		if list[i].Success = new(0.997); !list[i].Self && m.cluster.avoidsOthers.Load() {
			list[i].Success, list[i].Avoided = new(0.0), madeUpSymptom
		}
	}
}

func (m *madeUp) Others() (list []api.Member) {
	for _, o := range m.cluster.members {
		if o != m {
			s := o.Self()
			s.Self, s.Process, s.Figures = false, nil, nil
			s.Linked = s.State != api.Failed
			list = append(list, s)
		}
	}
	return list
}

func (m *madeUp) Cluster() string {
	if len(m.cluster.members) == 1 {
		return ""
	}
	return "production"
}

func (m *madeUp) Dial(ctx context.Context, id string) (net.Conn, error) {
	for _, o := range m.cluster.members {
		if o.id() == id && o.Self().State != api.Failed {
			return (&net.Dialer{}).DialContext(ctx, "tcp", o.calls.Addr().String())
		}
	}
	return nil, errors.New("no connection: is the process alive, and is port 5942 open between the hosts?")
}

func (m *madeUp) Services() (list []api.Service) {
	open := make(map[string]uint64)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.sessions {
		open[s.Service]++
	}
	host := fmt.Sprintf("gw-%d.example.com", m.index+1)
	add := func(name, kind string, s api.Service) {
		s.Member, s.Name, s.Type, s.State = m.id(), name, kind, "up"
		if s.Accepts == nil {
			s.Accepts = []string{"wss://" + host + "/" + name}
		}
		if m.stopped[name] {
			s.State, s.Reason = "stopped", "stopped by an operator"
		}
		if name == "wiki" {
			s.Sessions.HTTP = open[name]
		} else {
			s.Sessions = api.Kinds{WebSocket: open[name] - open[name]/13, Emulated: open[name] / 13}
		}
		s.Opened = api.Kinds{WebSocket: m.grown(4, 1), Emulated: m.grown(.2, 1)}
		s.BytesIn, s.BytesOut, s.MessagesIn, s.MessagesOut = m.grown(9000, 2), m.grown(120_000, 3), m.grown(40, 2), m.grown(700, 3)
		list = append(list, s)
	}
	add("echo", "echo", api.Service{Balances: []string{chrome.MadeUpBalancer}})
	quotes := api.Service{Connects: []string{"tcp://quotes-1.internal:7000", "tcp://quotes-2.internal:7000"}, Realm: "traders", Refused: 212}
	quotes.AddFailure(502, "other", "no response from the backend: "+chrome.HostileUser, 120)
	for i, uri := range quotes.Connects {
		b := api.Target{URI: uri, State: "active", Sessions: (int(open["quotes"]) + i) / 2}
		if m.drained[api.AddressOf(uri)] {
			b.State, b.Reason = "drained", "drained by an operator"
		}
		quotes.BackEnds = append(quotes.BackEnds, b)
	}
	add("quotes", "proxy", quotes)
	add("news", "broadcast", api.Service{Connects: []string{"tcp://news.internal:7100"}, Balances: []string{"wss://gateway.example.com/news"}})
	wiki := api.Service{Accepts: []string{"https://" + host + "/wiki"}, Connects: []string{"http://quotes-2.internal:7000/wiki/"}}
	wiki.BackEnds = []api.Target{{URI: wiki.Connects[0], State: quotes.BackEnds[1].State}}
	add("wiki", "http.proxy", wiki)
	if m.index == 1 && !m.stopped["news"] {
		s := &list[2]
		s.State, s.Reason = "withdrawn", "its backend is down"
		s.Errors, s.LastError, s.LastErrorAt = 3, "tcp://news.internal:7100: connection refused", time.Now().Add(-4*time.Minute)
		s.BackEnds = []api.Target{{URI: "tcp://news.internal:7100", State: "down", Reason: "connection refused", Addresses: []api.Address{
			{URI: "tcp://10.0.3.7:7100", State: "down", LastMinute: api.BackEndTraffic{Served: 2, Latency: 0.25, Errors: 41}},
		}}}
	}
	add("balancer", "balancer", api.Service{Accepts: []string{chrome.MadeUpBalancer, "wss://gateway.example.com/news"}})
	return list
}

func (m *madeUp) Balancers() []api.BalancerURI {
	list := []api.BalancerURI{{URI: chrome.MadeUpBalancer, Policy: "least-connections", Affinity: "cookie"}, {URI: "wss://gateway.example.com/news", Policy: "random", Affinity: "none"}}
	for i := range list {
		path := list[i].URI[strings.LastIndex(list[i].URI, "/"):]
		for _, o := range m.cluster.members {
			if i == 1 && o.index == 1 {
				continue
			}
			s := o.Self()
			t := api.Target{URI: fmt.Sprintf("wss://gw-%d.example.com%s", o.index+1, path), Member: s.ID, State: "active", Secure: true, Sessions: s.Sessions, Sent: m.grown(3+float64(o.index), 1), Success: new(0.997)}
			o.mu.Lock()
			switch {
			case o.disabled[list[i].URI+t.URI]:
				t.State, t.Reason = "disabled", "disabled by an operator"
			case s.State == api.Draining:
				t.State, t.Reason = "draining", "its member is draining"
			case s.State == api.Failed:
				t.State, t.Reason = "ejected", "there is no connection to its member"
			}
			o.mu.Unlock()
			list[i].Targets = append(list[i].Targets, t)
		}
	}
	return list
}

func (m *madeUp) Explain(q api.Question) (api.Choice, error) {
	for _, b := range m.Balancers() {
		if b.URI != q.Balancer {
			continue
		}
		c := api.Choice{Action: "none"}
		for _, t := range b.Targets {
			v := api.Verdict{Target: t.URI, Member: t.Member, Reason: t.Reason}
			if t.State == "active" && c.Target == "" {
				c.Target, c.Action, v.Chance, v.Reason = t.URI, "redirect", 1, "it has the fewest sessions"
			} else if t.State == "active" {
				v.Reason = "another one has fewer sessions"
			}
			c.Reasons = append(c.Reasons, v)
		}
		return c, nil
	}
	return api.Choice{}, fmt.Errorf("there is no balancer %q", q.Balancer)
}

func (m *madeUp) Each(_ context.Context, _ func(uint32) bool, yield func([]api.Session) bool) error {
	m.mu.Lock()
	all := slices.Clone(m.sessions)
	m.mu.Unlock()
	for batch := range slices.Chunk(all, 256) {
		if !yield(batch) {
			break
		}
	}
	return nil
}

func (m *madeUp) Close(_ context.Context, ids []uint32, _ uint16) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := len(m.sessions)
	m.sessions = slices.DeleteFunc(m.sessions, func(s api.Session) bool { return slices.Contains(ids, s.ID) })
	return before - len(m.sessions), nil
}

func (m *madeUp) Configuration() api.Configuration {
	c := api.Configuration{Member: m.id(), File: "/etc/kzfast/member.xml", Hash: "9f2c41d07a"}
	line := 12
	set := func(path, value string, isDefault, perHost bool) {
		s := api.Setting{Path: path, Value: value, PerHost: perHost}
		if !isDefault {
			line += 3
			s.Line = line
		}
		c.Settings = append(c.Settings, s)
	}
	set("cluster/name", "production", false, false)
	set("cluster/accept", m.id(), false, true)
	set("cluster/connect", "udp://224.2.2.44:44444", false, false)
	for _, s := range m.Services() {
		set("service "+s.Name+"/accept", s.Accepts[0], false, true)
		set("service "+s.Name+"/type", s.Type, false, false)
		timeout := "30 seconds"
		if s.Name == "quotes" && m.index == 1 {
			timeout = "2 minutes"
		}
		set("service "+s.Name+"/accept-options/ws.inactivity.timeout", timeout, false, false)
		set("service "+s.Name+"/accept-options/ws.maximum.message.size", "128k", true, false)
	}
	set("realm traders/login", "********", false, false)
	return c
}

func (m *madeUp) Defaults() []api.Setting {
	return []api.Setting{{Path: "service wiki/properties/kz:response.timeout", Value: "60 s"}}
}

func (m *madeUp) Certificates() []api.Certificate {
	in := func(days int) time.Time { return time.Now().Truncate(time.Hour).AddDate(0, 0, days).Add(2 * time.Hour) }
	one := func(alias string, days int, names ...string) api.Certificate {
		return api.Certificate{Member: m.id(), Store: "/etc/kzfast/keystore.p12", Alias: alias, Names: names, Subject: "CN=" + names[0], Issuer: "CN=Example Issuing CA 2", From: in(days - 365), Until: in(days)}
	}
	ca := one("example-root", 2900, "Example Root CA")
	ca.Names, ca.Issuer, ca.Trusted, ca.Store = nil, ca.Subject, true, "/etc/kzfast/truststore.p12"
	return []api.Certificate{one("gateway", 214, "gateway.example.com", "*.example.com"), one("partners", 19, "partners.example.com"), one("old", -3, "old.example.com"), ca}
}

func (m *madeUp) become(s api.State) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state, m.since = s, time.Now()
}

func (m *madeUp) PlanDrain(time.Duration) (api.DrainPlan, error) { return api.DrainPlan{}, nil }

func (m *madeUp) Drain(time.Duration, bool) error { m.become(api.Draining); return nil }
func (m *madeUp) Undrain() error                  { m.become(api.Up); return nil }
func (m *madeUp) Quit()                           { m.become(api.Left) }
func (m *madeUp) Forget(string) error             { return nil }

func (m *madeUp) StartService(name string) error { return m.halt(name, false) }
func (m *madeUp) StopService(name string) error  { return m.halt(name, true) }
func (m *madeUp) halt(name string, stopped bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stopped[name] = stopped
	return nil
}

func (m *madeUp) SharedDrains() admin.Drains  { return nil }
func (m *madeUp) BackEnd(typed string) string { return typed }
func (m *madeUp) DrainBackEnd(uri, _ string, _ time.Duration, _ bool) error {
	return m.drain(uri, true)
}
func (m *madeUp) UndrainBackEnd(uri, _ string) (string, error) { return "", m.drain(uri, false) }
func (m *madeUp) drain(uri string, drained bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drained[api.AddressOf(uri)] = drained
	return nil
}

func (m *madeUp) Enable(balancer, target string, enabled bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.disabled[balancer+target] = !enabled
	return nil
}

// refuse turns somebody away.
func (m *madeUp) refuse(n int) {
	m.journal.Refused(api.Refusal{
		Member: m.id(), Reason: "the page's origin may not use the service", Status: 403, Service: "quotes", Client: fmt.Sprintf("10.66.0.%d", n%250), URI: "/quotes",
		Origin: "https://<b>elsewhere</b>.example.net", Config: "member.xml:48", Remedy: "add the origin to <cross-site-constraint> of the service if its pages may connect", Count: 1 + n%4,
	})
}

func (m *madeUp) open() []api.Session {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.sessions)
}

// Examine implements [admin.Doctor].
func (m *madeUp) Troubles(time.Time) []api.Trouble {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]api.Trouble(nil), m.troubles...)
}

func (m *madeUp) Examine(context.Context) []api.Finding {
	return []api.Finding{
		{Member: m.id(), Check: "ports", Text: "all are open to the other members"},
		{Member: m.id(), Check: "clock", Severity: api.Info, Text: "it is 40 ms ahead", Remedy: "nothing has to be done below 2 s"},
	}
}

func (*madeUp) ExplainRequest(api.Inquiry) (*api.Explanation, error) {
	return new(api.Explanation), nil
}
