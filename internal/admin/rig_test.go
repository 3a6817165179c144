package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// A rig is a cluster of servers whose gateways are made up. Members talk over pipes.
type rig struct {
	stop    func() // ends the servers' background work
	t       testing.TB
	members []*fake
}

// newRig starts n members, which run until the test ends. prepare has them first.
func newRig(t testing.TB, n int, prepare ...func(*rig)) *rig {
	g := &rig{t: t}
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	for i := range n {
		f := &fake{
			rig: g, calls: &pipes{conns: make(chan net.Conn), done: make(chan struct{})}, key: true, steered: make(map[string]bool),
			self: api.Member{
				ID: fmt.Sprintf("tcp://10.0.0.%d:5942", i+1), Name: fmt.Sprintf("member-%d", i+1), Instance: fmt.Sprintf("%016x", i+1),
				State: api.Up, Linked: true, Version: "1.0", Started: time.Now().Add(-time.Hour), Since: time.Now().Add(-time.Hour),
			},
		}
		f.figures.FilesLimit = 1024
		f.server = New(Options{Members: f, Services: f, Balancer: f, Sessions: f, Tunnels: f, Settings: f, Steering: f, Reloads: f, Doctor: f, Troubles: f, Journal: &f.journal, Keys: [][]byte{[]byte("of the cluster")}})
		g.members = append(g.members, f)
	}
	for _, p := range prepare {
		p(g)
	}
	for _, f := range g.members {
		running.Go(func() { f.server.Run(ctx) })
		running.Go(func() { _ = f.server.ServeMembers(f.calls) })
	}
	g.stop = sync.OnceFunc(func() {
		cancel()
		for _, f := range g.members {
			f.calls.Close()
			f.server.transport.CloseIdleConnections()
		}
		running.Wait()
	})
	t.Cleanup(g.stop)
	return g
}

// ask sends a request to the first member and reads its answer into v, if v is not nil.
func (g *rig) ask(request string, v any) int {
	g.t.Helper()
	rec := g.request(request, nil)
	if v != nil {
		if err := json.Unmarshal(rec.Body.Bytes(), v); err != nil {
			g.t.Fatalf("%s: %v in %s", request, err, rec.Body)
		}
	}
	return rec.Code
}

// request is "METHOD path body", on behalf of an administrator.
func (g *rig) request(request string, header http.Header) *httptest.ResponseRecorder {
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	r := httptest.NewRequest(method, "/api/v1/"+path, strings.NewReader(body))
	for k, v := range header {
		r.Header[k] = v
	}
	r = r.WithContext(access.As(r.Context(), api.Operator{Name: "ann", Role: api.Administrator, Via: "login", From: "10.9.9.9"}))
	rec := httptest.NewRecorder()
	g.members[0].server.api.ServeHTTP(rec, r)
	return rec
}

// A fake is the gateway of one member.
type fake struct {
	shared      sharedDrains
	backEndDown string // what an undrain finds

	rig     *rig
	server  *Server
	calls   *pipes
	key     bool // of the cluster
	journal record.Journal

	mu           sync.Mutex
	self         api.Member
	figures      api.Figures
	hash         string
	services     []api.Service
	balancers    []api.BalancerURI
	sessions     []api.Session
	tunnels      []api.Tunnel
	settings     []api.Setting
	certificates []api.Certificate
	steered      map[string]bool // what was asked for
	impostor     func(net.Conn)  // answers calls instead of the server
	pulses       atomic.Int32    // how often others asked how it is
}

func (f *fake) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fake) Self() api.Member {
	f.mu.Lock()
	defer f.mu.Unlock()
	m, figures := f.self, f.figures
	m.Self, m.Sessions, figures.Sessions = true, len(f.sessions), len(f.sessions)
	m.Figures = &figures
	m.Process = &api.Process{Host: "host-" + m.Name, PID: 42, Go: "go1.26", System: "linux/amd64", Config: "member.xml", ConfigHash: f.hash, Time: time.Now()}
	return m
}

func (f *fake) Tunnels() []api.Tunnel {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.tunnels
}

func (f *fake) ShowOutcomes([]api.Member) {}

func (f *fake) Others() (list []api.Member) {
	for _, o := range f.rig.members {
		if o != f {
			m := o.Self()
			m.Self, m.Process, m.Figures = false, nil, nil
			m.Linked = m.Alive()
			list = append(list, m)
		}
	}
	return list
}

func (f *fake) Cluster() string {
	if len(f.rig.members) == 1 {
		return ""
	}
	return "demo"
}

func (f *fake) Dial(ctx context.Context, id string) (net.Conn, error) {
	for _, o := range f.rig.members {
		if o.self.ID != id {
			continue
		}
		o.mu.Lock()
		impostor := o.impostor
		o.mu.Unlock()
		if impostor != nil {
			here, there := net.Pipe()
			go impostor(there)
			return here, nil
		}
		c, err := o.calls.dial(ctx, f.key && o.key)
		return counted{c, &o.pulses}, err
	}
	return nil, errors.New("no such member")
}

func (f *fake) Services() []api.Service      { return f.services }
func (f *fake) Balancers() []api.BalancerURI { f.mu.Lock(); defer f.mu.Unlock(); return f.balancers }
func (f *fake) Explain(q api.Question) (api.Choice, error) {
	if len(f.balancers) == 0 || f.balancers[0].URI != q.Balancer {
		return api.Choice{}, fmt.Errorf("there is no balancer %q", q.Balancer)
	}
	t := f.balancers[0].Targets[0]
	return api.Choice{Target: t.URI, Action: "redirect", Reasons: []api.Verdict{{Target: t.URI, Member: t.Member, Chance: 1, Reason: "it is the only one"}}}, nil
}

func (f *fake) Each(_ context.Context, _ func(uint32) bool, yield func([]api.Session) bool) error {
	var batch [256]api.Session
	for from, n := 0, len(batch); n == len(batch); from += n {
		f.set(func() { n = copy(batch[:], f.sessions[min(from, len(f.sessions)):]) })
		if !yield(batch[:n]) {
			break
		}
	}
	return nil
}

func (f *fake) Close(_ context.Context, ids []uint32, _ uint16) (n int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := len(f.sessions)
	f.sessions = slices.DeleteFunc(f.sessions, func(s api.Session) bool { return slices.Contains(ids, s.ID) })
	return before - len(f.sessions), nil
}

func (f *fake) Configuration() api.Configuration {
	return api.Configuration{Member: f.self.ID, File: "member.xml", Hash: f.hash, Settings: f.settings, Kind: "kzfast file", KindSummary: "kzfast file"}
}
func (f *fake) Certificates() []api.Certificate { return f.certificates }

func (f *fake) steer(what string) error {
	f.set(func() { f.steered[what] = true })
	return nil
}
func (f *fake) did(what string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.steered[what]
}

func (f *fake) PlanDrain(time.Duration) (api.DrainPlan, error) { return api.DrainPlan{}, nil }

func (f *fake) Drain(deadline time.Duration, force bool) error {
	return f.steer(fmt.Sprint("drain ", deadline, force))
}
func (f *fake) Examine(context.Context) []api.Finding {
	return []api.Finding{{Member: f.self.ID, Check: "names", Text: "all host names have an address"}}
}
func (f *fake) Troubles(time.Time) []api.Trouble { return nil }
func (f *fake) Undrain() error                   { return f.steer("undrain") }
func (f *fake) Quit()                            { _ = f.steer("quit") }
func (f *fake) StartService(name string) error   { return f.steer("start " + name) }
func (f *fake) StopService(name string) error {
	if name != "echo" {
		return errors.New("there is no service " + name)
	}
	return f.steer("stop " + name)
}
func (f *fake) Enable(balancer, target string, enabled bool) error {
	return f.steer(fmt.Sprint(balancer, " ", target, " ", enabled))
}
func (f *fake) SharedDrains() Drains        { return &f.shared }
func (f *fake) BackEnd(typed string) string { return typed }
func (f *fake) DrainBackEnd(uri, service string, deadline time.Duration, force bool) error {
	return f.steer(fmt.Sprint("drain ", uri, service, deadline, force))
}
func (f *fake) UndrainBackEnd(uri, service string) (string, error) {
	return f.backEndDown, f.steer("undrain " + uri + service)
}
func (f *fake) Forget(id string) error { return f.steer("forget " + id) }

func (f *fake) Reload(dryRun bool) (api.Reload, error) {
	return api.Reload{Number: 1798027200000, State: api.Reloading}, f.steer(fmt.Sprint("reload ", dryRun))
}

func (f *fake) Reloaded() api.Reload {
	r := api.Reload{Number: 1798027200000, Took: .084, Kept: 14998, Closed: map[string]int{"TLS 1.2": 2}, From: "1.0", To: "1.1"}
	r.Finish()
	return r
}

// have gives a member n sessions.
func (f *fake) have(n int) {
	f.set(func() {
		for i := range n {
			f.sessions = append(f.sessions, api.Session{
				Member: f.self.ID, ID: uint32(len(f.sessions) + 1), Service: "echo", Type: "echo", Transport: "ws",
				Client: netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, byte(i >> 8), byte(i)}), 40000), User: fmt.Sprintf("user-%d", i%7),
				Opened: time.Now().Add(-time.Duration(i+1) * time.Minute), Active: time.Now(), BytesIn: uint64(i * 7919 % 1000),
			})
		}
	})
}

// pipes is a listener for connections within the process.
type pipes struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

// A counted connection counts the questions for a [pulse].
type counted struct {
	net.Conn
	pulses *atomic.Int32
}

func (c counted) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte("GET /api/v1/pulse")) {
		c.pulses.Add(1)
	}
	return c.Conn.Write(p)
}

type pipe struct {
	net.Conn
	private bool
}

func (p pipe) Private() bool { return p.private }

func (p *pipes) dial(ctx context.Context, private bool) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case p.conns <- pipe{there, private}:
		return here, nil
	case <-p.done:
		return nil, errors.New("connection refused")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.done:
		return nil, io.EOF
	}
}
func (p *pipes) Close() error   { p.once.Do(func() { close(p.done) }); return nil }
func (p *pipes) Addr() net.Addr { return pipeAddr{} }

type pipeAddr struct{}

func (pipeAddr) Network() string { return "pipe" }
func (pipeAddr) String() string  { return "pipe" }

func (f *fake) Defaults() []api.Setting { return nil }

func (f *fake) ExplainRequest(api.Inquiry) (*api.Explanation, error) {
	return new(api.Explanation), nil
}
