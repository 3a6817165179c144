//go:build linux

package compatibility

import (
	"net"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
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
		if said := old.Operate(old.Program, "services"); strings.Count(said, `"state": "drained"`) != members {
			t.Fatalf("want a drain on %d members:\n%s", members, said)
		}
	}
	first.Command("drain", "--backend", name, "--member", "all")
	wantDrainedAfterRestart(3)
	old.Operate(old.Program, "undrain", "--backend", name, "--member", "all")
	wantDrainedAfterRestart(0)

	first.Command("drain", "--backend", "tcp://"+one.Addr, "--member", "all") // a single address of the name
}
