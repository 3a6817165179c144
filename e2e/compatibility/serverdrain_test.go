//go:build linux

package compatibility

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A drain of a host and port reaches every service on members of both releases. It outlasts a restart of the older
// member, a rollback of the newer one, and its next upgrade.
func TestReleasesDrainAServerInEveryService(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	tree, release := harness.Kzfast(t), harness.Latest.Program(t)
	current, old := r.Members[0], r.Members[1]
	current.Install(tree)
	old.Program = release
	one, two := harness.NewReplica(t, r.Network+".240", "one"), harness.NewReplica(t, r.Network+".241", "two")
	connects := func(scheme, path string) string {
		return harness.Elements("connect", scheme+"://"+one.Addr+path, "connect", scheme+"://"+two.Addr+path)
	}
	r.RunCluster(harness.Svc("page", "http.proxy", "http", "/", connects("http", "/"), "") + harness.Svc("chat", "proxy", "ws", "/chat", connects("ws", "/chat"), ""))
	r.SeeOneAnother()
	wantDrained := func(when string, want int) {
		t.Helper()
		r.SeeOneAnother()
		var services api.List[api.Service]
		said, drained := old.Operate(release, "services"), 0
		err := json.Unmarshal([]byte(said), &services)
		for _, s := range services.Items {
			if (s.Name == "page" || s.Name == "chat") && s.BackEnds[0].State == "drained" {
				drained++
			}
		}
		if err != nil || drained != want {
			t.Fatalf("%s, %d services have the drain, want %d: %v\n%s", when, drained, want, err, said)
		}
	}
	var clients []*harness.WSConn
	for _, m := range r.Members {
		c := m.Connect(t, "/chat")
		c.Says(t, "who is there?")
		c.Hears(t, "one /chat")
		clients = append(clients, c)
	}
	said, err := current.Try("drain", "--backend", "http://"+one.Addr, "--member", "all", "--deadline", "1s", "--wait")
	if err != nil || !strings.Contains(said, "services chat and page") || !strings.Contains(said, "no connections left") {
		t.Errorf("drain says %q, %v", said, err)
	}
	for _, c := range clients {
		if code, err := c.Ends(); code != 1012 {
			t.Errorf("a WebSocket on the server ends with %d, %v; want 1012", code, err)
		}
	}
	wantDrained("after the drain", 4)

	old.Terminate()
	r.LaunchAgain(old)
	old.WaitFor(harness.Started, old.Began, harness.Patience)
	wantDrained("after a restart", 4)
	current.Upgrade(tree, release)
	wantDrained("after a rollback", 4)
	current.Upgrade(release, tree)
	wantDrained("after an upgrade", 4)
	current.Command("undrain", "--backend", one.Addr, "--member", "all")
	wantDrained("after the undrain", 0)

	current.Command("drain", "--backend", one.Addr, "--member", current.Name)
	current.Upgrade(tree, release)
	wantDrained("after the rollback of a member with its own drain", 2)
	current.Upgrade(release, tree)
	wantDrained("after its upgrade", 2)
}
