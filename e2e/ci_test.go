//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A run in CI fails when a test of .ci/must-run was skipped, and for no other.
func TestMustRun(t *testing.T) {
	t.Parallel()
	harness.Installed(t, "git", "git")
	for list, want := range map[string]string{
		"=== SKIP: . TestPages/docs/tls.md (0.01s)\n    pages_test.go:9: no root\n": "",
		"=== SKIP: . TestPages/README.md (0.01s)\n    pages_test.go:9: no root\n":   "skipped, but must run: TestPages/README.md, ",
		"=== SKIP: . TestReleasesStart/first (0.00s)\n":                             "skipped, but must run: TestReleasesStart/first, ",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "e2e.skipped"), []byte("=== Skipped\n"+list), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command("../.ci/skipped", dir).CombinedOutput()
		if (err == nil) != (want == "") || !strings.HasPrefix(string(out), want) {
			t.Errorf("for\n%sgot %q, %v; want %q", list, out, err, want)
		}
	}
}

// A run in CI fails when a test has passed only on a rerun.
func TestRerunFailsCI(t *testing.T) {
	t.Parallel()
	for report, want := range map[string]string{
		"": "",
		"engine.TestBroken: 3 runs, 3 failures\n":                                      "", // has failed .ci/test already
		"engine.TestBroken: 3 runs, 3 failures\nengine.TestRacy: 2 runs, 1 failures\n": "flaky: engine.TestRacy failed, ",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "unit.rerun"), []byte(report), 0o600); err != nil {
			t.Fatal(err)
		}
		log := "=== FAIL: engine TestRacy (0.01s)\nlost a byte\n=== FAIL: engine TestBroken (0.01s)\nbroken\n"
		if err := os.WriteFile(filepath.Join(dir, "unit.log"), []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command("../.ci/flaky", filepath.Join(dir, "unit.rerun"), filepath.Join(dir, "missing.rerun")).CombinedOutput()
		if (err == nil) != (want == "") || !strings.HasPrefix(string(out), want) {
			t.Errorf("for\n%sgot %q, %v; want %q", report, out, err, want)
		}
		if want != "" && !strings.HasSuffix(string(out), "unit.log\nlost a byte\n") {
			t.Errorf("got %q, want it to end with the output of TestRacy", out)
		}
	}
}
