//go:build linux

package compatibility

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A member of the latest release never carries out a dry run, whether it gets it from a member or from the command line.
func TestReleasesNeverCarryOutAPreview(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	current, old := r.Members[0], r.Members[1]
	old.Program = harness.Latest.Program(t)
	one, two := harness.NewReplica(t, r.Network+".240", "one"), harness.NewReplica(t, r.Network+".241", "two")
	r.RunCluster(harness.Svc("chat", "proxy", "ws", "/chat", harness.Elements("connect", "ws://"+one.Addr+"/chat", "connect", "ws://"+two.Addr+"/chat"), ""))
	r.SeeOneAnother()
	client := old.Connect(t, "/chat")
	for command, want := range map[string]string{
		"drain --member " + old.Name:               "earlier release",
		"drain --member all --backend " + one.Addr: "on " + old.Name + ", the member runs an earlier release",
		"services stop chat --member all":          "earlier release",
		"kick service=chat":                        "1 session would be closed",
	} {
		args := strings.Fields(command + " --dry-run")
		if said, err := current.Try(args...); err != nil || !strings.Contains(said, want) {
			t.Errorf("kzfast %s at the newer member: %v, want %q in\n%s", command, err, want, said)
		}
		if said, err := old.Try(args...); err == nil || !strings.Contains(said, "same kzfast version") {
			t.Errorf("kzfast %s at the older member: %v\n%s", command, err, said)
		}
	}
	client.Says(t, "who is there?")
	client.Hears(t, "one /chat")
	for _, m := range r.Members {
		if n := m.Events(t, "mgmt.action"); n > 0 {
			t.Errorf("%s has carried out %d actions", m.Name, n)
		}
	}
	if said := old.Command("services", "--backends"); strings.Contains(said, "drained") {
		t.Errorf("a dry run has drained a backend:\n%s", said)
	}
}
