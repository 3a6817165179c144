//go:build linux

package compatibility

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A keep-alive client's next request succeeds after a response with which the gateway closes the connection.
func TestReleasesRegressionsOfKeepAlive(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{name: "no-service", run: requestAfter("/nothing", 404)},
		regression{name: "refused-origin", run: requestAfter("/echo", 403)},
	)
}

// requestAfter returns a setup in which a foreign page's request for path gets status, and a valid request follows.
// The client is Python's, because Node's notices a FIN that has already arrived.
func requestAfter(path string, status int) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		const rounds = 20
		interpreter := harness.Installed(t, "python3", "python3")
		r := harness.NewRig(t, 1)
		r.Members[0].Program = program
		base := "http://" + r.Run(0, harness.Svc("echo", "echo", "http", "/echo", "", corsPolicies["one origin"])).Addr()
		out := harness.Output(t, exec.Command(interpreter, harness.Absolute(t, "python/keepalive.py"),
			harness.Itoa(rounds), base+path, "http://www.example.org", base+"/echo"))
		if !strings.HasPrefix(out, harness.Itoa(status)) {
			t.Fatalf("%s is meant to get status %d, and gets\n%s", path, status, out)
		}
		got, want := strings.Split(out, "\n"), fmt.Sprint(status, " 200")
		if !slices.Equal(got, slices.Repeat([]string{want}, rounds)) {
			return fmt.Errorf("got %q, want %q in every round", got, want)
		}
		return nil
	}
}
