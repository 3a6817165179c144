//go:build linux

package compatibility

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// During a rolling upgrade, a member of this release profiles those that still run the latest one.
func TestReleasesAreProfiledTogether(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	current, old := r.Members[0], r.Members[1]
	old.Program = harness.Latest.Program(t)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	r.RunCluster(harness.Elements("kz:gateway", harness.Elements("kz:admin.pprof", "enabled")) + harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	var said string
	if !harness.Holds(harness.Patience, func() bool {
		said, _ = current.Try("profile", "cpu", "--seconds", "1", "--member", "all")
		return strings.Contains(said, "Member "+current.Name+": ") && strings.Contains(said, "Member "+old.Name+": ")
	}) {
		t.Errorf("the merged profile lacks a member:\n%s", said)
	}
}
