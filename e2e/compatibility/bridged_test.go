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

// bridgedClients runs a member of this tree, and behind a plain http.proxy each the kzfast.js of this tree and of the latest release.
func bridgedClients(t *testing.T) (m *harness.Member, clients []*harness.Process) {
	harness.Need(t, harness.NodeModules)
	r, roots := harness.NewRig(t, 1), []string{harness.Absolute(t, ".."), harness.Latest.Source(t)}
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
	wantTalking(t, clients)
	return m, clients
}

// wantTalking waits until each client prints a heartbeat and an echo. None may have closed.
func wantTalking(t *testing.T, clients []*harness.Process) {
	t.Helper()
	for _, c := range clients {
		c.WaitFor("heartbeat\n", c.Mark(), harness.Patience)
		c.WaitFor("echo\n", c.Mark(), harness.Patience)
		if said := c.Text(0); strings.Contains(said, "wrong") || strings.Contains(said, "close ") {
			t.Fatalf("%s %s:\n%s", integrity.Marker, c.Name, strings.NewReplacer("echo\n", "", "heartbeat\n", "").Replace(said))
		}
	}
}

// The connections outlast a reload, an upgrade and a rollback.
func TestReleasesNpmClientsThroughHTTPProxy(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	m, clients := bridgedClients(t)
	m.Reload()
	wantTalking(t, clients)
	m.ReplaceProgram()
	m.Reload()
	wantTalking(t, clients)
	m.Upgrade(now, old)
	wantTalking(t, clients)
	m.Upgrade(old, now)
	wantTalking(t, clients)
}

func TestReleasesNpmClientsNoticeASilentHTTPProxy(t *testing.T) {
	t.Parallel()
	m, clients := bridgedClients(t)
	m.Signal(syscall.SIGSTOP)
	defer m.Signal(syscall.SIGCONT)
	for _, c := range clients {
		c.WaitFor("close server silent", 0, harness.Patience)
	}
}
