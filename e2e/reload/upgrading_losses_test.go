//go:build linux

package reload

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An upgrade to a release that loses other members, or clients, fails: it says what is missing, and the
// program before comes back.
//
//ci:slow
func TestUpgradeThatLoses(t *testing.T) {
	t.Parallel()
	next := harness.LaterRelease(t, "2.0.0",
		harness.Change{File: "cluster/cluster.go", Before: "label(c.o.Name), c.mux", After: `label(c.o.Name + "2"), c.mux`},
		harness.Change{File: "internal/gateway/reload/upgrade/restore.go", Before: "for i := range r.SessionRows {", After: "for i := range r.SessionRows[:len(r.SessionRows)/2] {"})
	f := harness.NewFleet(t, harness.FleetSpec{Shared: true, Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
	m := f.Members[0]
	m.Install(harness.Kzfast(t))
	f.Start()
	before := harness.ReadFile(t, m.Program)
	for _, want := range []string{"no connection to members that are alive: member-2, member-3", " missing"} {
		f.SeeOneAnother()
		out, err := exec.Command(harness.Kzfast(t), "upgrade", next, "--watch", "10s", "--config", filepath.Join(f.Dir, m.Name+".xml")).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) || !strings.Contains(string(out), "is running again") {
			t.Errorf("no failure for %q: %v\n%s", want, err, out)
		}
		if string(harness.ReadFile(t, m.Program)) != string(before) {
			t.Error("the program before is not in place again")
		}
		f.NewTalkers(30, 200*time.Millisecond) // for the next time
	}
}
