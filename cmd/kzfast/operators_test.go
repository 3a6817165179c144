package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// played is a member whose traffic a test makes up.
type played struct {
	mu       sync.Mutex
	sessions []api.Session
	state    api.State

	drained bool // the first back end is

	program string // file that it runs
	loaded  string // its text
	reloads int64
}

func play() *played {
	p := &played{state: api.Up}
	for i := range 7 {
		s := api.Session{Member: "tcp://10.0.0.1:5942", ID: uint32(i + 1), Service: "echo", Type: "echo", Transport: "ws",
			Client: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, 0, byte(i + 1)}), 4000), Opened: time.Now().Add(-time.Hour), BytesIn: uint64(i) * 1500}
		if i == 6 {
			s.Service, s.User = "chat", "eve\x1b[2J"
		}
		p.sessions = append(p.sessions, s)
	}
	return p
}

func (p *played) Self() api.Member {
	p.mu.Lock()
	defer p.mu.Unlock()
	return api.Member{ID: "tcp://10.0.0.1:5942", Name: "one", Self: true, State: p.state, Version: "1.2.3", Started: time.Now().Add(-26 * time.Hour),
		Sessions: len(p.sessions), Process: &api.Process{PID: os.Getpid(), Program: p.program}, Figures: &api.Figures{Sessions: len(p.sessions), CPU: .25, Memory: 123456789, Files: 99}}
}
func (p *played) ShowOutcomes([]api.Member) {}

func (p *played) Others() []api.Member { return nil }
func (p *played) Cluster() string      { return "c1" }
func (p *played) Dial(context.Context, string) (net.Conn, error) {
	return nil, errors.New("there is no other member")
}

func (p *played) Services() []api.Service {
	return []api.Service{
		{Member: "tcp://10.0.0.1:5942", Name: "echo", Type: "echo", State: "up", Accepts: []string{"ws://gw/echo"}, Sessions: api.Kinds{WebSocket: 6}, BytesIn: 22500},
		{Member: "tcp://10.0.0.1:5942", Name: "chat", Type: "proxy", State: "withdrawn", Reason: "its backend is down"},
		{Member: "tcp://10.0.0.1:5942", Name: "news", Type: "proxy", State: "up", BackEnds: []api.Target{{URI: "ws://a:80/", State: p.first()}, {URI: "ws://b:80/", State: "active", Sessions: 3}}},
	}
}

func (p *played) first() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.drained {
		return "drained"
	}
	return "active"
}

func (p *played) Balancers() []api.BalancerURI {
	return []api.BalancerURI{{URI: "ws://gw/echo", Targets: []api.Target{{URI: "ws://one/echo", Member: "tcp://10.0.0.1:5942", State: "active", Sent: 12}}}}
}

func (p *played) Explain(q api.Question) (api.Choice, error) {
	if q.Client.IsValid() && q.Client.Is6() {
		return api.Choice{Action: "none", Reasons: []api.Verdict{{Target: "ws://one/echo", Reason: "it has no address of this family"}}}, nil
	}
	return api.Choice{Target: "ws://one/echo", Action: "redirect", Reasons: []api.Verdict{{Target: "ws://one/echo", Chance: 1, Reason: "the only one"}}}, nil
}

func (p *played) Each(_ context.Context, _ func(uint32) bool, yield func([]api.Session) bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	yield(slices.Clone(p.sessions))
	return nil
}

func (p *played) Close(_ context.Context, ids []uint32, _ uint16) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := len(p.sessions)
	p.sessions = slices.DeleteFunc(p.sessions, func(s api.Session) bool { return slices.Contains(ids, s.ID) })
	return before - len(p.sessions), nil
}

func (p *played) Configuration() api.Configuration {
	return api.Configuration{Member: "tcp://10.0.0.1:5942", File: "member.xml", Settings: []api.Setting{{Path: "service echo/type", Value: "echo", Line: 7}, {Path: "kz:gateway/kz:loops", Value: "0"}}}
}
func (p *played) Certificates() []api.Certificate { return nil }

func (p *played) become(s api.State) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state = s
	return nil
}

func (p *played) PlanDrain(time.Duration) (api.DrainPlan, error) { return api.DrainPlan{}, nil }

func (p *played) Drain(deadline time.Duration, force bool) error {
	if !force {
		return errors.New("no other member takes clients; drain it with force")
	}
	if deadline > 0 {
		p.Close(context.Background(), []uint32{1, 2, 3, 4, 5, 6, 7}, 1000)
	}
	return p.become(api.Draining)
}
func (p *played) Undrain() error                   { return p.become(api.Up) }
func (p *played) Quit()                            {}
func (p *played) StartService(string) error        { return nil }
func (p *played) StopService(string) error         { return nil }
func (p *played) Enable(_, _ string, _ bool) error { return nil }
func (p *played) Forget(string) error              { return nil }
func (p *played) SharedDrains() admin.Drains       { return nil }
func (p *played) BackEnd(typed string) string      { return strings.Replace(typed, "a/", "a:80/", 1) }
func (p *played) DrainBackEnd(string, string, time.Duration, bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drained = true
	return nil
}
func (p *played) UndrainBackEnd(string, string) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drained = false
	return "", nil
}
func (p *played) Examine(context.Context) []api.Finding {
	return []api.Finding{{Member: "tcp://10.0.0.1:5942", Check: "clock", Text: "right"}, {Member: "tcp://10.0.0.1:5942", Check: "udp", Severity: api.Warning, Text: "blocked", Remedy: "open the port"}}
}
func (p *played) Ready(netip.Addr) error { return nil }

func (p *played) Serving() error { return nil }

func (p *played) HasBackends() error { return nil }

// Alive fails with a program that calls itself ill.
func (p *played) Alive(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if strings.Contains(p.loaded, "ill") {
		return errors.New("an event loop hangs")
	}
	return nil
}

func (p *played) Reload(dryRun bool) (api.Reload, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reloads++
	if dryRun {
		p.reloads = -p.reloads
	}
	return api.Reload{Number: max(p.reloads, -p.reloads), State: api.Reloading}, nil
}

// Reloaded refuses a program that calls itself bad.
func (p *played) Reloaded() api.Reload {
	p.mu.Lock()
	defer p.mu.Unlock()
	text, _ := os.ReadFile(p.program)
	r := api.Reload{Number: max(p.reloads, -p.reloads), Kept: 14998, Took: .084, Closed: map[string]int{"TLS 1.2": 2, "sse": 1}}
	switch {
	case p.reloads < 0:
		p.reloads = -p.reloads
		r.State, r.Forecast = api.Foreseen, &api.Forecast{Version: "1.3", Abandoned: []string{"tcp 10.0.0.1:80"}, Services: []api.ServiceForecast{
			{Name: "echo", Type: "echo", Kept: 5, Closed: []api.Farewell{{Count: 1, Code: 1012, Reason: "TLS 1.2"}}}, {Name: "more", Type: "proxy", Change: "new"},
		}}
	case strings.Contains(string(text), "bad"):
		r.State, r.Text, r.Check = api.Refused, "member.xml:3:1: it is wrong", "member.xml:3:1: it is wrong\n1 file(s): 1 error(s), 0 warning(s)\n"
	default:
		p.loaded = string(text)
		r.Finish()
	}
	return r
}

func (*played) Troubles(time.Time) []api.Trouble { return nil }

// serve lets operators in at a socket until the test ends.
func (p *played) serve(t interface{ Fatal(...any) }, ctx context.Context, socket string) (wait func()) {
	log, err := logs.New(io.Discard, "text", slog.LevelInfo)
	if err != nil {
		t.Fatal(err)
	}
	log.Logger().Info("all is well")
	log.Logger().Warn("not quite")
	j := new(record.Journal)
	j.Add(api.Event{Member: "tcp://10.0.0.1:5942", Kind: "cluster.member_up", Severity: api.Info, Text: "member two is there"})
	j.Refused(api.Refusal{Member: "tcp://10.0.0.1:5942", Reason: "origin not allowed", Status: 403, Service: "echo", Client: "10.9.9.9:1", URI: "app.example:8000/echo", User: "joe\x1b2J",
		Config: "member.xml:12", Remedy: "name it in allow-origin"})
	s := admin.New(admin.Options{Members: p, Services: p, Balancer: p, Sessions: p, Settings: p, Steering: p, Reloads: p, Levels: log, Log: log, Journal: j, Condition: p, Doctor: p, Troubles: p, Logger: log.Logger()})
	served, err := s.ServeSocket(ctx, socket)
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		served.Wait()
		log.Close()
	}
}

// Each script in testdata/ask is a conversation with a member of its own.
func TestAsking(t *testing.T) {
	testkit.Slow(t)
	testscript.Run(t, testscript.Params{
		Dir: "testdata/ask",
		Setup: func(e *testscript.Env) error {
			ctx, cancel := context.WithCancel(context.Background())
			e.Setenv("XDG_RUNTIME_DIR", e.WorkDir)
			member := play()
			member.program = filepath.Join(e.WorkDir, "installed")
			wait := member.serve(e.T(), ctx, filepath.Join(e.WorkDir, "kzfast", "one.sock"))
			e.Defer(func() {
				cancel()
				wait()
			})
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
	})
}

// exits STATUS PROGRAM ARG... runs a program that ends with a status.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits STATUS PROGRAM ARG...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got, err := 0, ts.Exec(args[1], args[2:]...)
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		got = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if got != want {
		ts.Fatalf("exit status %d, want %d", got, want)
	}
}

func (p *played) Defaults() []api.Setting { return nil }

func (*played) ExplainRequest(api.Inquiry) (*api.Explanation, error) {
	return new(api.Explanation), nil
}
