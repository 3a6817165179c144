//go:build linux

package compatibility

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// For paths with the same servers, the release generates separate backends, and this tree a pool. WebSockets, pins and
// drains outlast the upgrade and the rollback.
func TestReleasesRunKeepsItsUsersWhenPathsJoinAPool(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"plain": nil, "with handover": {"--handover", "restart"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, front := harness.TestFolder(t), "127.0.0.1:"+harness.Itoa(harness.FreePort())
			program := filepath.Join(dir, "kzfast")
			harness.Output(t, exec.Command("cp", harness.Latest.Program(t), program))
			runtimeDir, _ := os.MkdirTemp(harness.Scratch, "run-") // short enough for the path of a socket
			env := []string{"XDG_RUNTIME_DIR=" + runtimeDir}
			kzfast := func(args ...string) string {
				t.Helper()
				cmd := exec.Command(program, args...)
				cmd.Env = env
				return harness.Output(t, cmd)
			}
			var behind []string
			var drained *harness.Server
			for _, replica := range []string{"one", "two", "drained"} {
				drained = harness.NewReplica(t, "127.0.0.1", replica)
				behind = append(behind, fmt.Sprintf("/api=http://%s,/ws=ws://%[1]s", drained.Addr))
			}
			args := append([]string{program, "run", "--front", "http://" + front + "/", "--sticky-cookie", "route", "--behind", strings.Join(behind, ",")}, flags...)
			gateway := harness.Start(t, dir, "gateway", env, args...)
			defer func() {
				if t.Failed() {
					t.Log(gateway.Text(0))
				}
			}()
			gateway.WaitFor(harness.Started, 0, harness.Patience)
			kzfast("drain", "--backend", "http://"+drained.Addr+"/api")
			kzfast("drain", "--backend", "ws://"+drained.Addr+"/ws")

			users, sockets := make(map[*harness.AppUser]string), make(map[*harness.WSConn]string)
			open := func(u *harness.AppUser, path string) (replica string) {
				t.Helper()
				c := u.Open(path)
				c.Says(t, "who is there?")
				answer, err := c.Next()
				if err != nil {
					t.Fatal(err)
				}
				sockets[c] = string(answer)
				return strings.TrimSuffix(string(answer), " "+path)
			}
			for _, step := range []struct {
				name, program string
				hasPool       bool
			}{{"start", "", false}, {"upgrade", harness.Kzfast(t), true}, {"rollback", harness.Latest.Program(t), false}} {
				if step.program != "" {
					kzfast("upgrade", step.program, "--watch", "10ms")
				}
				for c, answer := range sockets {
					c.Says(t, "and now?")
					c.Hears(t, answer)
				}
				for range 4 {
					u := harness.NewAppUser(t, front)
					users[u] = strings.TrimSuffix(u.Fetch("/api"), " /api")
				}
				for u, replica := range users {
					if got := u.Fetch("/api"); got != replica+" /api" || replica == "drained" {
						t.Errorf("after the %s, a user of replica %s gets %q", step.name, replica, got)
					}
					for _, path := range []string{"/api", "/ws"} {
						if got := open(u, path); got == "drained" || got != replica && (step.hasPool || path == "/api") {
							t.Errorf("after the %s, a user of replica %s has its WebSocket at %s on replica %s", step.name, replica, path, got)
						}
					}
				}
			}
		})
	}
}
