//go:build linux

package resume

import (
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// tiers runs the files of docs/recipes/two-tiers.md: two edges on one address, and two inner gateways with a backend each.
type tiers struct {
	t             *testing.T
	edges, inners harness.Fleet
	backends      [2]numberServer
	prefix        string // of the files
	addr          string // for clients
	properties    map[string]string
	clients       crowd
}

// inBothShapes runs test with edges that dial the inner gateways, and with reverse tunnels.
func inBothShapes(t *testing.T, test func(*testing.T, *tiers)) {
	for name, prefix := range map[string]string{"direct": "", "tunnel": "tunnel-"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, startTiers(t, prefix))
		})
	}
}

func startTiers(t *testing.T, prefix string) *tiers {
	f := harness.NewFleet(t, harness.FleetSpec{Members: 4})
	public, port := f.Network+".100", harness.Itoa(f.Port)
	s := &tiers{t: t, edges: *f, inners: *f, prefix: prefix, addr: public + ":" + port}
	s.edges.Members, s.inners.Members = f.Members[:2], f.Members[2:]
	s.properties = map[string]string{"public": public, "port": port, "key": filepath.Join(f.Dir, "tunnel.key")}
	harness.Output(t, exec.CommandContext(t.Context(), harness.Kzfast(t), "keys", "--make", s.properties["key"]))
	for i, name := range []string{"edge1", "edge2", "inner1", "inner2"} {
		s.properties[name] = f.Members[i].IP
	}
	for i, m := range s.inners.Members {
		backend := httptest.NewServer(&s.backends[i])
		t.Cleanup(backend.Close)
		s.properties["backend"] = backend.Listener.Addr().String()
		s.run(m, "inner.xml")
	}
	s.startEdges(s.edges.Members...)
	s.inners.SeeOneAnother()
	return s
}

func (s *tiers) run(m *harness.Member, file string) {
	if m.Process != nil {
		m.Began = m.Mark()
	}
	config := filepath.Join(m.F.Dir, m.Name+".xml") // commands find a member by the path of its file
	harness.Output(s.t, exec.CommandContext(s.t.Context(), "cp", harness.Recipes+"conf/"+s.prefix+file, config))
	argv := []string{m.Runs(), "-config", config, "-D", "member=" + m.IP}
	for name, value := range s.properties {
		argv = append(argv, "-D", name+"="+value)
	}
	m.Process = harness.Start(s.t, m.F.Dir, m.Name, nil, argv...)
	m.WaitFor(harness.Started, m.Began, harness.Patience)
}

// startEdges returns when they have joined the cluster, and reach both inner gateways.
func (s *tiers) startEdges(edges ...*harness.Member) {
	for _, m := range edges {
		s.run(m, "edge.xml")
	}
	s.edges.SeeOneAnother()
	for _, m := range edges {
		harness.Eventually(s.t, harness.Patience, func() bool { return s.prefix == "" || strings.Count(m.Text(m.Began), "name bound") >= 2 }, "%s lacks a tunnel", m.Name)
	}
}

// awaitProgress waits until every client has had ten more numbers.
func (s *tiers) awaitProgress() {
	s.t.Helper()
	for i, before := range s.clients.progress() {
		harness.Eventually(s.t, harness.Patience, func() bool { return s.clients.progress()[i] >= before+10 }, "client %d is stuck", i)
	}
}

// replaceEdges ends each edge in turn and starts it again, so that every client loses its connection at least once.
func (s *tiers) replaceEdges(end func(*harness.Member)) {
	s.t.Helper()
	for _, m := range s.edges.Members {
		s.awaitProgress()
		end(m)
		s.awaitProgress()
		s.startEdges(m)
	}
}

// finish ends the sessions, and checks that the backends had one for each client, without a fault.
func (s *tiers) finish() {
	s.t.Helper()
	for i := range s.backends {
		s.backends[i].finishing.Store(true)
	}
	s.clients.wait()
	sessions := 0
	for i := range s.backends {
		sessions += int(s.backends[i].sessions.Load())
		if fault := s.backends[i].fault.Load(); fault != nil {
			s.t.Errorf("%v (backend %d)", *fault, i)
		}
	}
	if sessions != s.clients.size {
		s.t.Errorf("the backends had %d sessions, want %d", sessions, s.clients.size)
	}
}

// killAndStopEdges is the recipe's promise.
func (s *tiers) killAndStopEdges() {
	s.replaceEdges(func(m *harness.Member) { m.Kill() })
	s.replaceEdges(func(m *harness.Member) {
		m.Terminate()
		if !strings.Contains(m.Text(m.Began), "late=0") {
			s.t.Fatalf("%s has waited for its whole drain timeout", m.Name)
		}
	})
	s.finish()
	inner := site{Rig: &harness.Rig{Fleet: &s.inners}}
	if resumed, relayed := inner.returns("resumed"), inner.returns("relayed"); int(resumed) < 2*s.clients.size || relayed == 0 {
		s.t.Errorf("%v returns of %d clients, %v through the other inner gateway; want two each, and some relayed", resumed, s.clients.size, relayed)
	}
}

//ci:slow
func TestTwoTiersSurviveEveryEdge(t *testing.T) {
	t.Parallel()
	inBothShapes(t, func(t *testing.T, s *tiers) {
		s.clients = startGoClients(t, s.addr, talk, readByOffset, readByEventID)
		s.killAndStopEdges()
	})
}

func TestWithNodeTwoTiersSurviveEveryEdge(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	inBothShapes(t, func(t *testing.T, s *tiers) {
		s.clients = startJSClients(t, s.addr)
		s.killAndStopEdges()
	})
}

// gatherAtOneEdge starts clients while only the returned edge runs.
func (s *tiers) gatherAtOneEdge(kinds ...goClient) *harness.Member {
	s.edges.Members[1].Terminate()
	s.clients = startGoClients(s.t, s.addr, kinds...)
	s.awaitProgress()
	return s.edges.Members[0]
}

//ci:slow
func TestTwoTiersDrainAnEdgeEarlyAfterUpgrades(t *testing.T) {
	t.Parallel()
	inBothShapes(t, func(t *testing.T, s *tiers) {
		edge := s.gatherAtOneEdge(talk, readByOffset, readByEventID)
		s.startEdges(s.edges.Members[1])
		for _, m := range []*harness.Member{edge, s.inners.Members[0]} {
			m.ReplaceProgram()
			m.Reload()
		}
		s.edges.SeeOneAnother()
		began := time.Now()
		edge.Operate(harness.Kzfast(t), "drain", "--wait", "--deadline", harness.Patience.String())
		if took := time.Since(began); took > harness.Patience*3/4 {
			t.Errorf("the drain took %v, as if its clients could not resume", took)
		}
		s.awaitProgress()
		s.finish()
	})
}

//ci:slow
func TestTwoTiersLetStreamsFinishThatCannotReturn(t *testing.T) {
	t.Parallel()
	stop := func(s *tiers, edge *harness.Member) {
		edge.Signal(syscall.SIGTERM)
		edge.WaitFor("shutdown waiting", edge.Began, harness.Patience)
		time.Sleep(2 * time.Second) // beyond the time at which it would disconnect them
		s.awaitProgress()
		s.finish()
	}
	t.Run("the client never reconnects", func(t *testing.T) {
		t.Parallel()
		s := startTiers(t, "")
		edge := s.gatherAtOneEdge(readOnce)
		s.startEdges(s.edges.Members[1])
		stop(s, edge)
	})
	t.Run("the last edge", func(t *testing.T) {
		t.Parallel()
		s := startTiers(t, "")
		stop(s, s.gatherAtOneEdge(readByOffset))
	})
}
