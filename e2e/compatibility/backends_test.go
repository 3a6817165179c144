//go:build linux

package compatibility

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A member of 1.0.0 does not know how to take a back end out. The operator hears that it goes on to send
// clients there, before he restarts it.
func TestReleasesDrainABackEnd(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	first, second := r.Members[0], r.Members[1]
	second.Program = harness.Release100.Program(t)
	one, two := harness.NewServer(t, r.Network+".240", harness.TCPEcho), harness.NewServer(t, r.Network+".241", harness.TCPEcho)
	r.RunCluster(harness.Svc("wire", "proxy", "ws", "/wire", "<connect>tcp://"+one.Addr+"</connect><connect>tcp://"+two.Addr+"</connect>", ""))
	r.SeeOneAnother()
	cmd := exec.Command(harness.Kzfast(t), "drain", "--backend", "tcp://"+one.Addr, "--config", filepath.Join(r.Dir, first.Name+".xml"))
	said, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(said), "without "+second.Name+": its release cannot do this: upgrade it first") {
		t.Errorf("drain ends with %v, and says\n%s", err, said)
	}
}
