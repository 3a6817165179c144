//go:build linux

package compatibility

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A gateway without a file keeps its clients through an upgrade and a rollback, although each program generates its
// own text from the flags.
func TestReleasesRunIsUpgradedInPlace(t *testing.T) {
	t.Parallel()
	const forged, actual = "203.0.113.9", "127.0.0.1"
	for defaults, withRelease := range map[string]string{"": forged, "1.3": forged, "1.5": actual} {
		t.Run("defaults="+defaults, func(t *testing.T) {
			t.Parallel()
			dir, front := harness.TestFolder(t), "127.0.0.1:"+harness.Itoa(harness.FreePort())
			program, backend := filepath.Join(dir, "kzfast"), freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				io.WriteString(w, r.Header.Get("X-Real-IP"))
			}))
			harness.Output(t, exec.Command("cp", harness.Latest.Program(t), program))
			runtimeDir, _ := os.MkdirTemp(harness.Scratch, "run-") // short enough for the path of a socket
			env := []string{"KZFAST_DEFAULTS=", "XDG_RUNTIME_DIR=" + runtimeDir}
			harness.Start(t, dir, "gateway", env, program, "run", "--defaults="+defaults, "--front", "http://"+front+"/", "--pages", "https://friend.test",
				"--files", t.TempDir(), "--behind", "/api="+backend.URL+",/echo=echo").WaitFor(harness.Started, 0, harness.Patience)
			c, err := harness.Open(harness.Plain, front, "ws://"+front+"/echo")
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			for _, step := range []struct{ name, program, want string }{
				{"upgrade", harness.Kzfast(t), actual}, {"rollback", harness.Latest.Program(t), withRelease},
			} {
				upgrade := exec.Command(program, "upgrade", step.program, "--watch", "10ms")
				upgrade.Env = env
				harness.Output(t, upgrade)
				if err := c.Echo(step.name); err != nil {
					t.Fatalf("after the %s: %v", step.name, err)
				}
				r, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+front+"/api/item", nil)
				r.Header = http.Header{"X-Real-Ip": {forged}, "Origin": {"https://friend.test"}}
				response, err := http.DefaultTransport.RoundTrip(r)
				if err != nil {
					t.Fatalf("after the %s: %v", step.name, err)
				}
				got, _ := io.ReadAll(response.Body)
				if response.Body.Close(); string(got) != step.want {
					t.Errorf("after the %s: got %s and the address %q, want %q", step.name, response.Status, got, step.want)
				}
			}
		})
	}
}
