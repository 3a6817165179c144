//go:build linux

package compatibility

import (
	"encoding/json"
	"net"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestReleasesShareBackendDrains(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 3)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	first, second, old := r.Members[0], r.Members[1], r.Members[2]
	old.Program = harness.Latest.Program(t)
	one, two := harness.NewServer(t, "127.0.0.1", harness.TCPEcho), harness.NewServer(t, r.Network+".241", harness.TCPEcho)
	_, port, _ := net.SplitHostPort(one.Addr)
	name := "tcp://localhost:" + port
	r.RunCluster(harness.Svc("wire", "proxy", "ws", "/wire", harness.Elements("connect", name, "connect", "tcp://"+two.Addr), ""))
	r.SeeOneAnother()
	wantDrainedAfterRestart := func(members int) {
		t.Helper()
		second.Terminate()
		r.LaunchAgain(second)
		second.WaitFor(harness.Started, second.Began, harness.Patience)
		r.SeeOneAnother()
		var services api.List[api.Service]
		said, drained := old.Operate(old.Program, "services"), 0
		err := json.Unmarshal([]byte(said), &services)
		for _, s := range services.Items {
			if slices.ContainsFunc(s.BackEnds, func(b api.Target) bool { return b.URI == name && b.State == "drained" }) {
				drained++
			}
		}
		if err != nil || drained != members {
			t.Fatalf("want a drain on %d members: %v\n%s", members, err, said)
		}
	}
	first.Command("drain", "--backend", name, "--member", "all")
	wantDrainedAfterRestart(3)
	old.Operate(old.Program, "undrain", "--backend", name, "--member", "all")
	wantDrainedAfterRestart(0)

	first.Command("drain", "--backend", "tcp://"+one.Addr, "--member", "all") // a single address of the name
}
