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

func TestToolThatCannotBeBuiltIsTakenFromThePath(t *testing.T) {
	const name = "unlisted-tool"
	t.Cleanup(func() {
		os.Remove(filepath.Join("../bin/built", name))
		os.Remove(filepath.Join(harness.Scratch, name))
	})
	if err := harness.BuildTool("example.com/" + name); err == nil || !strings.HasPrefix(err.Error(), name+" is not installed: make deps") {
		t.Fatalf("without the program: got %v", err)
	}
	dir := t.TempDir()
	if err := os.Symlink(harness.Installed(t, "true", "coreutils"), filepath.Join(dir, name)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	if err := harness.BuildTool("example.com/" + name); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(harness.Scratch, name)); err != nil {
		t.Error(err)
	}
}

// make test compiles what the smoke tests import. The browser driver and the types of Kubernetes would break its budget.
func TestSmokeTestsImportNoLargeLibrary(t *testing.T) {
	t.Parallel()
	for pkg := range strings.FieldsSeq(harness.Output(t, exec.Command("go", "list", "-deps", "-test", "./smoke"))) {
		if strings.Contains(pkg, "chromedp") || strings.Contains(pkg, "k8s.io") {
			t.Fatalf("e2e/smoke depends on %s", pkg)
		}
	}
}
