//go:build linux

package compatibility

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Release 1.5.0 gave each token of its HTTP/2 pacer to the oldest request, which was about to expire. One freeze of the
// backend thus ended all successes on a connection.
//
//ci:not-latest
//ci:must-run // the recovery test finds an overload that does not end
func TestRecoveryTestFindsTheStuckConnectionOfRelease150(t *testing.T) {
	const driver, test = "internal/testutil/recovery", "internal/h2server/recovery_test.go"
	harness.ChecksTool(t, driver, test, "e2e/compatibility/recovery_test.go")
	source := harness.Release150.Source(t)
	replace := func(dir string) error {
		return errors.Join(os.RemoveAll(filepath.Join(source, dir)), os.CopyFS(filepath.Join(source, dir), os.DirFS(filepath.Join("..", dir))))
	}
	if err := errors.Join(
		replace(driver), replace("internal/transport"),
		os.WriteFile(filepath.Join(source, test), harness.ReadFile(t, filepath.Join("..", test)), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-run", "^TestRecoveryOfAConnection$/400_calls", "./internal/h2server")
	cmd.Dir, cmd.Env = source, append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false")
	report, _ := cmd.CombinedOutput()
	if want := "no recovery: 0 successes a second after the disturbance"; !strings.Contains(string(report), want) {
		t.Fatalf("the report lacks %q:\n%.4000s", want, report)
	}
	t.Logf("%s", report)
}
