//go:build linux

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestPoolOfTheGuide runs the first example of the load balancing guide, with its addresses replaced by free ones.
func TestPoolOfTheGuide(t *testing.T) {
	t.Parallel()
	_, example, _ := strings.Cut(string(harness.ReadFile(t, "../docs/load-balancing.md")), "```xml\n")
	example, _, _ = strings.Cut(example, "```")
	one, two := harness.NewReplica(t, "127.0.0.1", "one"), harness.NewReplica(t, "127.0.0.1", "two")
	dir, front := harness.TestFolder(t), "127.0.0.1:"+harness.Itoa(harness.FreePort())
	file := filepath.Join(dir, "gateway.xml")
	example = strings.NewReplacer("10.0.0.7:3000", one.Addr, "10.0.0.8:3000", two.Addr, "localhost:8000", front).Replace(example)
	if err := os.WriteFile(file, []byte(example), 0o600); err != nil {
		t.Fatal(err)
	}
	kzfast := func(args ...string) string {
		t.Helper()
		return harness.Output(t, exec.Command(harness.Kzfast(t), append(args, "--config", file)...))
	}
	if said := harness.Output(t, exec.Command(harness.Kzfast(t), "check", file)); strings.Contains(said, "] ") {
		t.Errorf("kzfast check says %s", said)
	}
	harness.Start(t, dir, "gateway", nil, harness.Kzfast(t), "run", "--config", file).WaitFor(harness.Started, 0, harness.Patience)
	harness.Eventually(t, harness.Patience, func() bool { return strings.Count(kzfast("services", "--backends"), " active ") == 2 },
		"kzfast services does not list each replica once, as active")

	sockets := make(map[string][]*harness.WSConn)
	for range 6 {
		u := harness.NewAppUser(t, front)
		replica, _, _ := strings.Cut(u.Fetch("/"), " ")
		if got := u.Fetch("/api/items"); got != replica+" /api/items" {
			t.Errorf("a user of replica %s gets %q from the API", replica, got)
		}
		c := u.Open("/ws")
		c.Says(t, "who is there?")
		c.Hears(t, replica+" /ws")
		sockets[replica] = append(sockets[replica], c)
	}
	if len(sockets["one"]) == 0 || len(sockets["two"]) == 0 {
		t.Fatalf("the replicas have %d and %d users", len(sockets["one"]), len(sockets["two"]))
	}

	kzfast("drain", "--backend", one.Addr, "--deadline", "1s", "--wait")
	for _, c := range sockets["one"] {
		if code, err := c.Ends(); code != 1012 {
			t.Errorf("a WebSocket on the drained replica ends with %d, %v; want 1012", code, err)
		}
	}
	for _, path := range []string{"/", "/api/items"} {
		if got := harness.NewAppUser(t, front).Fetch(path); got != "two "+path {
			t.Errorf("a new user gets %q during the drain", got)
		}
	}
}
