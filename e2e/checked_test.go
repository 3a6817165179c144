//go:build linux

package e2e

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/util/checked"
)

func isChecked(t *testing.T) bool {
	t.Helper()
	info, err := buildinfo.ReadFile(harness.Kzfast(t))
	if err != nil {
		t.Fatal(err)
	}
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "-tags", Value: "checked"})
}

func TestProgramIsCheckedUnlessATestAsksForThePlainBuild(t *testing.T) {
	t.Parallel()
	if os.Getenv("KZFAST_BIN") != "" {
		t.Skip("KZFAST_BIN names the program")
	}
	t.Run("plain", func(t *testing.T) {
		harness.UsePlainBuild(t)
		t.Run("subtest", func(t *testing.T) {
			if isChecked(t) {
				t.Error("the program is the checked build")
			}
		})
	})
	if !isChecked(t) {
		t.Error("the program is the plain build")
	}
}

func TestReportOfTheCheckedBuildFailsTheTest(t *testing.T) {
	t.Parallel()
	const variable, report = "KZFAST_PLANT_FAULT", checked.Prefix + "planted"
	if os.Getenv(variable) != "" {
		harness.Start(t, t.TempDir(), "gateway", nil, "echo", report).Exit(harness.Patience)
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), variable+"=1")
	if out, err := child.Output(); err == nil || !strings.Contains(string(out), "gateway: "+report) {
		t.Errorf("got %v and\n%s", err, out)
	}
}
