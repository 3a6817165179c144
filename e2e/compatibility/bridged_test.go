//go:build linux

package compatibility

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

const withHeartbeats = "<kz:gateway><kz:proxy.heartbeat>enabled</kz:proxy.heartbeat></kz:gateway>"

// bridgedClients runs a member of this tree, and behind a plain http.proxy each the kzfast.js of this tree and of the releases.
func bridgedClients(t *testing.T, releases ...*harness.Release) (m *harness.Member, clients []*harness.Process, removeOption func()) {
	harness.Need(t, harness.NodeModules)
	r, roots := harness.NewRig(t, 1), []string{harness.Absolute(t, "..")}
	for _, release := range releases {
		roots = append(roots, release.Source(t))
	}
	m = r.Members[0]
	m.Install(harness.Kzfast(t))
	services, ports := "", make([]string, len(roots))
	for i := range ports {
		ports[i] = harness.Itoa(harness.FreePort())
		services += harness.Svc("app"+ports[i], "http.proxy", "http", "/"+ports[i]+"/", harness.Elements("connect", "http://"+m.IP+":"+ports[i]+"/"), "")
	}
	r.Run(0, withHeartbeats+services)
	for i, port := range ports {
		clients = append(clients, harness.Start(t, r.Dir, "client"+harness.Itoa(i), nil,
			"node", harness.Absolute(t, "node/bridged.js"), filepath.Join(roots[i], "client/js/kzfast.js"), "ws://"+m.Addr()+"/"+port+"/", m.IP, port))
	}
	wantTalking(t, clients, "heartbeat", 0)
	return m, clients, func() { r.WriteConfig(m, services) }
}

// wantTalking waits until each client prints the event and an echo. None may have closed, except for that many moves.
func wantTalking(t *testing.T, clients []*harness.Process, event string, moves int) {
	t.Helper()
	for _, c := range clients {
		c.WaitFor(event+"\n", c.Mark(), harness.Patience)
		c.WaitFor("echo\n", c.Mark(), harness.Patience)
		if said := c.Text(0); strings.Contains(said, "wrong") || strings.Count(said, "close ") != moves || strings.Count(said, "close moved") != moves {
			t.Fatalf("%s %s, after %d moves:\n%s", integrity.Marker, c.Name, moves, strings.NewReplacer("echo\n", "", "heartbeat\n", "").Replace(said))
		}
	}
}

// The connections outlast a reload and an upgrade. Release 1.3.0 echoes no heartbeats there, so before a rollback the
// clients move to connections without one.
func TestReleasesNpmClientsThroughHTTPProxy(t *testing.T) {
	t.Parallel()
	old, now := harness.Release130.Program(t), harness.Kzfast(t)
	m, clients, removeOption := bridgedClients(t, since110...)
	m.Reload()
	wantTalking(t, clients, "heartbeat", 0)
	m.ReplaceProgram()
	m.Reload()
	wantTalking(t, clients, "heartbeat", 0)
	removeOption() // which the release does not know
	m.Upgrade(now, old)
	wantTalking(t, clients, "echo", 1)
	m.Upgrade(old, now)
	wantTalking(t, clients, "echo", 1)
}

func TestReleasesNpmClientsNoticeASilentHTTPProxy(t *testing.T) {
	t.Parallel()
	m, clients, _ := bridgedClients(t, since130...)
	m.Signal(syscall.SIGSTOP)
	defer m.Signal(syscall.SIGCONT)
	for _, c := range clients {
		c.WaitFor("close server silent", 0, harness.Patience)
	}
}
