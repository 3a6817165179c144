//go:build linux

package operations

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/util/build"
)

// The program, its log, its metrics and what it tells operators name the release of the source.
func TestReleaseIsSaid(t *testing.T) {
	t.Parallel()
	release := build.This().Release
	if said := harness.Output(t, exec.Command(harness.Kzfast(t), "version")); !strings.HasPrefix(said, "kzfast "+release+" ") {
		t.Errorf("kzfast version prints %q, want release %s", said, release)
	}
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1})
	f.Start()
	m := f.Members[0]
	if log := m.Text(0); !strings.Contains(log, "kzfast ("+release+")") {
		t.Errorf("the log does not name release %s:\n%s", release, log)
	}
	if said := m.Command("members", "--format", "json"); !strings.Contains(said, `"version": "`+release+`"`) {
		t.Errorf("kzfast members does not name release %s:\n%s", release, said)
	}
	for name := range m.Samples() {
		if strings.Contains(name, "build_info") && strings.Contains(name, `version="`+release+`"`) {
			return
		}
	}
	t.Errorf("no metric names release %s", release)
}
