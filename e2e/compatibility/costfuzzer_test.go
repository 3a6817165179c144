//go:build linux

package compatibility

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Release 1.4.0 compared every reference to a host field with :authority, however many there were. FuzzCostHTTP2 knows
// nothing of that fault, and must find it with its random seeds alone.
//
//ci:not-latest
//ci:must-run // the fuzz targets find an expensive input
func TestCostFuzzerFindsTheRepeatedHostOfRelease140(t *testing.T) {
	const kit, target = "internal/testutil/cost", "internal/h2server/cost_fuzz_test.go"
	harness.ChecksTool(t, kit, target, "e2e/compatibility/costfuzzer_test.go")
	source := harness.Release140.Source(t)
	if err := errors.Join(
		os.RemoveAll(filepath.Join(source, kit)),
		os.CopyFS(filepath.Join(source, kit), os.DirFS(filepath.Join("..", kit))),
		os.WriteFile(filepath.Join(source, target), harness.ReadFile(t, filepath.Join("..", target)), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	goCommand := func(args ...string) *exec.Cmd {
		cmd := exec.Command("go", args...)
		cmd.Dir, cmd.Env = source, append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false")
		return cmd
	}
	out := harness.TestFolder(t)
	harness.Output(t, goCommand("run", "./"+kit+"/overlay", out, "./internal/h2server"))
	report, _ := goCommand("test", "-vet=off", "-overlay", filepath.Join(out, "overlay.json"), "-run", "^FuzzCostHTTP2$", "./internal/h2server").CombinedOutput()

	failure := regexp.MustCompile(`took (\d+) steps.*\n.*in pieces of \d{6} bytes: .*":authority" with \d{4} bytes;.* (\d{5,}) references to "host" with (\d{4}) bytes`)
	for _, m := range failure.FindAllStringSubmatch(string(report), -1) {
		if steps, references, length := harness.Atoi(t, m[1]), harness.Atoi(t, m[2]), harness.Atoi(t, m[3]); steps >= references*length {
			t.Logf("%d references to a host of %d bytes took %d steps", references, length, steps)
			return
		}
	}
	t.Errorf("no failure is due to references to a host:\n%.4000s", report)
}
