//go:build linux

package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// SeeOneAnother wants that each member has a link to every other one, and nothing to complain of.
func (f *Fleet) SeeOneAnother() {
	f.T.Helper()
	for _, m := range f.Members {
		var c api.Cluster
		if !Holds(Patience, func() bool {
			c = api.Cluster{}
			(&Operator{m.AdminSocket(), f.T, "http://member/api/v1/"}).Request("GET cluster", &c)
			n := 0
			for _, o := range c.Members {
				if o.State == api.Up && o.Linked && o.Silent == "" {
					n++
				}
			}
			return n == len(f.Members) && len(c.Members) == n && len(c.Alarms) == 0
		}) {
			f.T.Fatalf("%s sees %+v\nand raises %+v", m.Name, c.Members, c.Alarms)
		}
	}
}

const RelayedPath = "/relayed"

// KeepRelayedAddresses wants that every member takes clients to all others, which know them by
// their own addresses. The clients stay.
func (f *Fleet) KeepRelayedAddresses() {
	f.T.Helper()
	doors := make(map[string]*Member) // by the client's address
	for _, m := range f.Members {
		for range 2 * len(f.Members) {
			c, err := Open(From(f.Network, len(doors)), m.Addr(), "ws://"+f.Authority()+RelayedPath)
			if err != nil {
				f.T.Fatalf("%s: %v", m.Name, err)
			}
			f.T.Cleanup(func() { c.Close() })
			if err := c.Echo("hello"); err != nil {
				f.T.Fatalf("%s: %v", m.Name, err)
			}
			doors[c.LocalAddr().String()] = m
		}
	}
	ways := make(map[string]int)
	for _, m := range f.Members {
		var l api.List[api.Session]
		(&Operator{m.AdminSocket(), f.T, "http://member/api/v1/"}).Request("GET sessions?member=self&limit=1000", &l)
		for _, s := range l.Items {
			if s.Service != "relayed echo" {
				continue
			}
			if door := doors[s.Client.String()]; door != nil {
				ways[door.Name+" to "+m.Name]++
			} else {
				f.T.Errorf("%s has a client with the address %v, which none has", m.Name, s.Client)
			}
		}
	}
	if want := len(f.Members) * len(f.Members); len(ways) != want {
		f.T.Errorf("clients were taken from %v, want %d ways", ways, want)
	}
}

// Answer has a program ask m about all members.
func (f *Fleet) Answer(program string, m *Member) {
	f.T.Helper()
	for _, command := range []string{"members", "services", "sessions", "balancer", "events", "config diff", "alarms", "refusals"} {
		said := m.Operate(program, strings.Fields(command)...)
		if strings.Contains(said, `"missing":`) || strings.Contains(said, `"silent":`) {
			f.T.Errorf("%s, asked for %s by %s, did not hear of all:\n%s", m.Name, command, program, said)
		}
	}
}

// Drain has a program ask m to drain the member behind it, and to take that back.
func (f *Fleet) Drain(program string, m *Member) {
	f.T.Helper()
	other := f.Members[slices.Index(f.Members, m)+1]
	m.Operate(program, "drain", "--member", other.Name)
	f.SendsTo(m, f.But(other)...)
	m.Operate(program, "undrain", "--member", other.Name)
	f.SendsTo(m, f.Members...)
}

// SendsTo waits until m has its clients served by these members, and by no other.
func (f *Fleet) SendsTo(m *Member, members ...*Member) {
	f.T.Helper()
	by, err := make(map[*Member]int), error(nil)
	if !Holds(Patience, func() bool {
		clear(by)
		for range 10 * len(members) {
			var to *Member
			if to, err = f.visit(m.Addr()); err != nil {
				return false
			}
			by[to]++
		}
		return len(by) == len(members) && !slices.ContainsFunc(members, func(o *Member) bool { return by[o] == 0 })
	}) {
		f.T.Fatalf("%s sends clients to %v, want %d members; %v", m.Name, Names(by), len(members), err)
	}
}

// Operate has a program ask the member, and answers what it prints.
func (m *Member) Operate(program string, args ...string) string {
	m.F.T.Helper()
	m.beforeCommand(args)
	args = append(args, "--format", "json", "--config", filepath.Join(m.F.Dir, m.Name+".xml"))
	return Output(m.F.T, exec.Command(program, args...))
}

// Events is the number of those in the journal of m whose kind begins like that.
func (m *Member) Events(t *testing.T, kind string) int {
	t.Helper()
	r, err := m.AdminSocket().Get("http://member/api/v1/events?member=self")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != 200 {
		t.Fatalf("status %d, %v: %s", r.StatusCode, err, text)
	}
	return bytes.Count(text, []byte(`"kind":"`+kind))
}

// Newcomers has n clients at a time come by each balancer in turn, be echoed by the member that
// they are sent to, and leave. Each of them has to get in. end ends this and gives their number by
// member.
func (f *Fleet) Newcomers(t *testing.T, n int) (end func() map[*Member]int) {
	var mu sync.Mutex
	var running sync.WaitGroup
	by, stop := make(map[*Member]int), make(chan struct{})
	for i := range n {
		running.Go(func() {
			for at := i; ; at++ {
				select {
				case <-stop:
					return
				default:
				}
				to, err := f.visit(f.Doors()[at%len(f.Members)])
				if err != nil {
					t.Errorf("a client did not get in: %v", err)
					return
				}
				mu.Lock()
				by[to]++
				mu.Unlock()
			}
		})
	}
	return func() map[*Member]int {
		close(stop)
		running.Wait()
		return by
	}
}

// visit has a client come by a balancer and say hello to the member that it is sent to.
func (f *Fleet) visit(door string) (*Member, error) {
	r, err := Ask(Plain, door, f.URI())
	if err != nil {
		return nil, fmt.Errorf("balancer %s: %w", door, err)
	}
	to := f.ByURI(r.Location())
	if to == nil {
		return nil, fmt.Errorf("balancer %s: status %d, location %q", door, r.Status, r.Location())
	}
	c, err := Open(Plain, to.Addr(), to.URI())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", to.Name, err)
	}
	defer c.Close()
	return to, c.Echo("hello")
}

// AdminSocket is a client of a member's socket for operators.
func (m *Member) AdminSocket() *http.Client {
	_, path, _ := strings.Cut(m.Text(m.Began), "admin socket  path=")
	path, _, _ = strings.Cut(path, "\n")
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}}}
}

// Samples are what Prometheus would scrape from a member now: a metric with its labels, and its value.
func (m *Member) Samples() iter.Seq2[string, float64] {
	m.T.Helper()
	res, err := m.AdminSocket().Get("http://localhost/metrics")
	if err != nil {
		m.T.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		m.T.Fatal(err)
	}
	return func(yield func(string, float64) bool) {
		for line := range strings.Lines(string(text)) {
			if strings.HasPrefix(line, "#") {
				continue
			}
			at := strings.LastIndexByte(line, ' ')
			n, err := strconv.ParseFloat(strings.TrimSpace(line[at+1:]), 64)
			if err != nil {
				m.T.Fatalf("%q: %v", line, err)
			}
			if !yield(line[:at], n) {
				return
			}
		}
	}
}

// ReloadReport runs kzfast reload with more arguments.
func (m *Member) ReloadReport(args ...string) api.Reload {
	m.F.T.Helper()
	var reports []api.Reload
	out := m.Says(append([]string{"reload", "-o", "json"}, args...)...)
	if err := json.Unmarshal([]byte(out), &reports); err != nil || len(reports) != 1 {
		m.F.T.Fatalf("%v: %s", err, out)
	}
	return reports[0]
}

// AwaitGauges waits until all series of the metrics are 0.
func (m *Member) AwaitGauges(metrics ...string) {
	m.F.T.Helper()
	var left []string
	if !Holds(Patience, func() bool {
		left = nil
		for series, n := range m.Samples() {
			for _, name := range metrics {
				if strings.HasPrefix(series, name+"{") && n != 0 {
					left = append(left, fmt.Sprint(series, " ", n))
				}
			}
		}
		return left == nil
	}) {
		m.F.T.Fatalf("gauges stay above 0:\n%s", strings.Join(left, "\n"))
	}
}

// An Operator is a client of the endpoints at an address.
type Operator struct {
	*http.Client
	T    *testing.T
	Base string
}

// Request sends "METHOD path body" and reads the answer into v, unless that is nil.
func (o *Operator) Request(request string, v any) {
	o.T.Helper()
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	r, err := http.NewRequest(method, o.Base+path, strings.NewReader(body))
	if err != nil {
		o.T.Fatal(err)
	}
	answer, err := o.Do(r)
	if err != nil {
		o.T.Fatalf("%s: %v", request, err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err == nil && v != nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil || answer.StatusCode != http.StatusOK {
		o.T.Fatalf("%s: status %d, %v: %s", request, answer.StatusCode, err, text)
	}
}

// Install gives a member a copy of a program, which an upgrade can replace.
func (m *Member) Install(program string) {
	m.F.T.Helper()
	m.Program = filepath.Join(TestFolder(m.F.T), "kzfast")
	Output(m.F.T, exec.Command("cp", program, m.Program))
}

// Upgrade has a member go on as another program, by the command of the one that it runs.
func (m *Member) Upgrade(from, to string) {
	m.F.T.Helper()
	m.Operate(from, "upgrade", to, "--watch", "10ms")
}

// Try runs a command of kzfast against m, and returns all that it prints.
func (m *Member) Try(args ...string) (string, error) {
	m.beforeCommand(args)
	out, err := exec.Command(Kzfast(m.F.T), append(args, "--config", filepath.Join(m.F.Dir, m.Name+".xml"))...).CombinedOutput()
	return string(out), err
}

// Reload has a member reload, and waits until it has.
func (m *Member) Reload() {
	m.F.T.Helper()
	at := m.Mark()
	m.Signal(syscall.SIGHUP)
	m.WaitFor("reloaded", at, Patience)
}
