//go:build linux

package operations

import (
	"bufio"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// wantOutput runs a command once, and checks its exit status and that its output has all parts.
func wantOutput(t *testing.T, m *harness.Member, command string, status int, parts ...string) {
	t.Helper()
	said, got := m.Operates(strings.Fields(command)...)
	if got != status {
		t.Errorf("kzfast %s exits with %d, want %d:\n%s", command, got, status, said)
	}
	for _, part := range parts {
		if !strings.Contains(said, part) {
			t.Errorf("kzfast %s does not say %q:\n%s", command, part, said)
		}
	}
}

func TestDrainChecksTheReplacement(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	ip := r.Network + ".240"
	primary, live, dead := harness.NewReplica(t, ip, "primary"), harness.NewReplica(t, ip, "live"), harness.NewReplica(t, ip, "dead")
	slow := harness.NewServer(t, ip, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	var connections atomic.Int32
	oneShot := harness.NewServer(t, ip, func(c net.Conn) { connections.Add(1); _ = c.Close() })
	dead.Stop()
	service := func(name, kind, accept, scheme string, standby *harness.Server) string {
		return harness.Svc(name, kind, accept, "/"+name, harness.Elements("connect", scheme+"://"+primary.Addr, "connect", scheme+"://"+standby.Addr), "")
	}
	m := r.Run(0, service("live", "http.proxy", "http", "http", live)+service("dead", "http.proxy", "http", "http", dead)+
		service("script", "http.proxy", "http", "http", dead)+service("slow", "http.proxy", "http", "http", slow)+service("raw", "proxy", "ws", "tcp", oneShot))
	backend := func(service string, index int) api.Target {
		t.Helper()
		var l api.List[api.Service]
		if err := json.Unmarshal([]byte(m.Operate(harness.Kzfast(t), "services")), &l); err != nil {
			t.Fatal(err)
		}
		for _, s := range l.Items {
			if s.Name == service {
				return s.BackEnds[index]
			}
		}
		t.Fatalf("there is no service %s", service)
		return api.Target{}
	}
	if b := backend("dead", 1); b.State != "active" || !b.Unchecked {
		t.Errorf("a standby that nothing has tried is %+v, want active and unchecked", b)
	}
	wantOutput(t, m, "services --backends dead", 0, "unchecked")

	drain := "drain --backend " + primary.Addr + " --service "
	wantOutput(t, m, drain+"live --dry-run", 0, "still has http://"+live.Addr+"/ (responds)", "nothing was done")
	wantOutput(t, m, drain+"dead --dry-run", 1, "no other working backend", "connection refused", "without --force")
	wantOutput(t, m, drain+"slow --dry-run", 0, "may only be slow")
	wantOutput(t, m, drain+"raw --dry-run", 0, "known to work", "unchecked")
	for _, c := range []struct {
		service, state string
		unchecked      bool
	}{{"live", "active", false}, {"dead", "active", true}, {"slow", "active", true}, {"raw", "active", true}} {
		if b := backend(c.service, 1); b.State != c.state || b.Unchecked != c.unchecked {
			t.Errorf("after the check, the standby of %s is %+v, want %+v", c.service, b, c)
		}
		if b := backend(c.service, 0); b.State != "active" {
			t.Errorf("a dry run has left the primary of %s %s", c.service, b.State)
		}
	}

	wantOutput(t, m, drain+"script", 1, "use --force") // It needs no dry run before it.
	if b := backend("script", 0); b.State != "active" {
		t.Errorf("a refused drain has left the primary %s", b.State)
	}
	wantOutput(t, m, drain+"dead", 1, "use --force")
	wantOutput(t, m, drain+"dead --force", 0, "gets no new clients", "warning: service dead has no other working backend")
	wantOutput(t, m, drain+"slow", 0, "gets no new clients")
	wantOutput(t, m, drain+"raw", 0, "gets no new clients")
	if n := connections.Load(); n > 0 {
		t.Errorf("the TCP standby got %d connections without a client", n)
	}
}

func TestDrainDoesNotTrustABrokenStandby(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	ip := r.Network + ".240"
	primary := harness.NewReplica(t, ip, "primary")
	cases := []struct{ name, response, finding string }{
		{"drops", "", "closed it without a complete response"},
		{"ssh", "SSH-2.0-x\r\n", "SSH-2.0-x"},
		{"fails", "HTTP/1.1 503 No\r\n\r\n", "it responded with 503"},
		{"works", "HTTP/1.1 426 No\r\n\r\n", "(responds)"},
	}
	var services strings.Builder
	for _, c := range cases {
		standby := harness.NewServer(t, ip, func(conn net.Conn) {
			_, _ = http.ReadRequest(bufio.NewReader(conn))
			_, _ = io.WriteString(conn, c.response)
			_ = conn.Close()
		})
		services.WriteString(harness.Svc(c.name, "proxy", "ws", "/"+c.name, harness.Elements("connect", "ws://"+primary.Addr, "connect", "ws://"+standby.Addr), ""))
	}
	m := r.Run(0, services.String())
	for _, c := range cases {
		verdict := "no other backend that is known to work"
		if c.name == "works" {
			verdict = "still has"
		}
		wantOutput(t, m, "drain --dry-run --backend "+primary.Addr+" --service "+c.name, 0, verdict, c.finding)
		said, _ := m.Operates("services", "--backends", c.name)
		if wasProven := strings.Count(said, "tried it lately") == 1; wasProven != (c.name == "works") || strings.Contains(said, " down ") {
			t.Errorf("after the check of %s: %s", c.name, said)
		}
	}
}

func TestReloadSaysWhatClientsLose(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	a, b := harness.NewReplica(t, r.Network+".240", "a"), harness.NewReplica(t, r.Network+".240", "b")
	site := func(name string, connects ...string) string {
		return harness.Svc(name, "http.proxy", "http", "/"+name, harness.Elements(connects...), "")
	}
	onlyA, onlyB := []string{"connect", "http://" + a.Addr}, []string{"connect", "http://" + b.Addr}
	m := r.Run(0, site("app", append(onlyA, onlyB...)...)+site("old", onlyB...))
	wantOutput(t, m, "drain --backend "+a.Addr, 0)

	r.WriteConfig(m, site("app", onlyA...)+site("new", onlyA...))
	const warning = " has only drained backends"
	wantOutput(t, m, "reload --dry-run", 0, "service app"+warning, "service new"+warning)
	wantOutput(t, m, "reload", 0, "service app"+warning, "service new"+warning, "removed service: old")

	r.WriteConfig(m, "")
	wantOutput(t, m, "reload", 0, "removed service: app", "no longer served: tcp ")
}

func TestDrainLeavesAStoppedSpareAlone(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	ip := r.Network + ".240"
	primary, live, spare := harness.NewReplica(t, ip, "primary"), harness.NewReplica(t, ip, "live"), harness.NewReplica(t, ip, "spare")
	spare.Stop()
	connects := harness.Elements("connect", "http://"+primary.Addr, "connect", "http://"+live.Addr, "connect", "http://"+spare.Addr)
	m := r.Run(0, harness.Svc("app", "http.proxy", "http", "/", connects, ""))
	wantOutput(t, m, "drain --backend "+primary.Addr, 0, "still has http://"+live.Addr+"/ (responds)", "connection refused")
	if said, _ := m.Operates("services", "--backends"); strings.Contains(said, "down") {
		t.Errorf("the drain has marked a spare down that it does not need:\n%s", said)
	}
}
