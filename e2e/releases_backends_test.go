//go:build linux

package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A member of 1.0.0 does not know how to take a back end out. The operator hears that it goes on to send
// clients there, before he restarts it.
func TestReleasesDrainABackEnd(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2)
	r.settings = elements("kz:key-file", clusterKey(t))
	first, second := r.members[0], r.members[1]
	second.program = release100.program(t)
	one, two := newServer(t, r.network+".240", tcpEcho), newServer(t, r.network+".241", tcpEcho)
	r.runCluster(svc("wire", "proxy", "ws", "/wire", "<connect>tcp://"+one.addr+"</connect><connect>tcp://"+two.addr+"</connect>", ""))
	r.seeOneAnother()
	cmd := exec.Command(kzfast(t), "drain", "--backend", "tcp://"+one.addr, "--config", filepath.Join(r.dir, first.name+".xml"))
	said, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(said), "without "+second.name+": its release cannot do this: upgrade it first") {
		t.Errorf("drain ends with %v, and says\n%s", err, said)
	}
}
