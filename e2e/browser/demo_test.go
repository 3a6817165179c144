//go:build linux

package browser

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A demoRun is a 'kzfast demo' with a temporary directory of its own.
type demoRun struct {
	*harness.Process
	tmp  string
	keys string // where it reads them
}

// press presses a key of the demo.
func (d *demoRun) press(t *testing.T, key string) {
	t.Helper()
	if err := os.WriteFile(d.keys, []byte(key), 0); err != nil {
		t.Fatal(err)
	}
}

// oneDemo keeps the demos of other tests waiting until this one ends, also those of other runs. A demo
// takes the next ports when somebody has the usual ones, but those of a member that a test has killed
// must be free when it is started again. The lock is as wide as the ports: one network.
func oneDemo(t *testing.T) {
	t.Helper()
	harness.Eventually(t, 10*harness.DemoPatience, func() bool {
		lock, err := net.Listen("unix", "@kzfast-e2e-demo")
		if err == nil {
			t.Cleanup(func() { lock.Close() })
		}
		return err == nil
	}, "no turn for this demo; another run of the tests has one")
}

// runDemo starts a demo when it is its turn.
func runDemo(t *testing.T, args ...string) *demoRun {
	t.Helper()
	oneDemo(t)
	return startDemo(t, args...)
}

func startDemo(t *testing.T, args ...string) *demoRun {
	t.Helper()
	dir := t.TempDir()
	tmp := filepath.Join(dir, "tmp")
	if err := os.Mkdir(tmp, 0o700); err != nil {
		t.Fatal(err)
	}
	keys := filepath.Join(dir, "keys")
	if err := syscall.Mkfifo(keys, 0o600); err != nil {
		t.Fatal(err)
	}
	argv := append([]string{"sh", "-c", `exec "$0" demo "$@" <>keys`, harness.Kzfast(t)}, args...)
	d := &demoRun{harness.Start(t, dir, "demo", []string{"TMPDIR=" + tmp}, argv...), tmp, keys}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the demo said:\n%s", d.Text(0))
		}
	})
	return d
}

// uri is an address that the demo names behind some words: Demo page, WebSockets or a member.
func (d *demoRun) uri(t *testing.T, of string) string {
	t.Helper()
	pattern := regexp.MustCompile(`(?m)^  ` + of + ` +(\S+)`)
	harness.Eventually(t, harness.DemoPatience, func() bool { return pattern.MatchString(d.Text(0)) || d.Ended() }, "the demo names no %s", of)
	m := pattern.FindStringSubmatch(d.Text(0))
	if m == nil {
		t.Fatalf("the demo names no %s", of)
	}
	return m[1]
}

// formed waits for the cluster and the clients of the demo.
func (d *demoRun) formed(t *testing.T) {
	t.Helper()
	d.WaitFor("connected: ", 0, harness.DemoPatience)
	took := regexp.MustCompile(`cluster formed in (.*) s`).FindStringSubmatch(d.Text(0))
	t.Logf("cluster formed in %s s", took[1])
}

var demoPID = regexp.MustCompile(`(?m)^\s*(member-\d)\b.*? pid (\d+)`)

// pids are the processes of the demo's members, the latest of each.
func (d *demoRun) pids(t *testing.T) map[string]int {
	t.Helper()
	all := make(map[string]int)
	for _, m := range demoPID.FindAllStringSubmatch(d.Text(0), -1) {
		all[m[1]] = int(harness.Atoi(t, m[2]))
	}
	if len(all) != 2 {
		t.Fatalf("the demo names %d members, want 2:\n%s", len(all), d.Text(0))
	}
	return all
}

// leavesNothing waits until the processes are gone, and checks the files.
func (d *demoRun) leavesNothing(t *testing.T, pids map[string]int) {
	t.Helper()
	for name, pid := range pids {
		harness.Eventually(t, harness.DemoPatience, func() bool { return !harness.Alive(pid) }, "%s, pid %d, lives on", name, pid)
	}
	room := regexp.MustCompile(`logs +(.*)/member`).FindStringSubmatch(d.Text(0))
	for _, member := range []string{"1", "2"} {
		if left, _ := filepath.Glob(access.SocketPath(filepath.Join(room[1], "cluster-member-"+member+".xml")) + "*"); len(left) > 0 {
			t.Errorf("admin sockets left behind: %v", left)
		}
	}
	_ = os.Remove(filepath.Join(d.tmp, fmt.Sprintf("kzfast-%d", os.Getuid()))) // the folder of such sockets, if it is empty
	if left, _ := filepath.Glob(filepath.Join(d.tmp, "*")); len(left) > 0 {
		t.Errorf("files left behind: %v", left)
	}
}

// TestDemo plays the demo as people do, one after the other: all have the same ports.
//
//ci:must-run // the demo beside another one
func TestDemo(t *testing.T) {
	t.Parallel()
	oneDemo(t)
	t.Run("every key", demoKeys)
	t.Run("ended by force", demoKilled)
	t.Run("a member killed from outside", demoMemberKilled)
	t.Run("ports taken", demoPortsTaken)
}

func demoKeys(t *testing.T) {
	d := startDemo(t, "--clients", "20", "--script", "s,u,b,1,r,2,s,r,d,r,q")
	if code := d.Exit(2 * harness.DemoPatience); code != 0 {
		t.Fatalf("exit status %d, want 0", code)
	}
	text := d.Text(0)
	t.Log("\n" + text)
	harness.InOrder(t, text, "cluster formed in", "all 20 clients connected",
		"member-1 told to reload", "reloaded with a pause of", "member-2 told to reload", "reloaded with a pause of", "sockets lost 0, echoes lost 0",
		"backend told to stop", "backend started again", "sockets lost 0, echoes lost 0",
		"member-1 killed", "declared member-1 dead", "member-1 started again", "cluster formed in",
		"member-2 killed", " back after", "member-2 started again", "cluster formed in",
		"told to drain", "has drained and left", "started again", "cluster formed in", "ended; no process")
	back := regexp.MustCompile(`(?m)^  (all \d+ back|no client was on it).* echoes lost 0,`).FindAllString(text, -1)
	if len(back) != 3 {
		t.Errorf("%d of 3 losses ended with everybody back and no echo lost: %q", len(back), back)
	}
	if strings.Contains(text, "WRONG") || strings.Contains(text, "exited unexpectedly") {
		t.Error("an echo was wrong, or a member ended by itself")
	}
	d.leavesNothing(t, d.pids(t))
}

// The members die with the demo, also after a reload, and the next demo
// removes what it could not.
func demoKilled(t *testing.T) {
	d := startDemo(t, "--clients", "5")
	d.formed(t)
	pids := d.pids(t)
	d.press(t, "u")
	d.WaitFor("sockets lost 0", 0, harness.DemoPatience)
	d.Kill()
	for name, pid := range pids {
		harness.Eventually(t, harness.DemoPatience, func() bool { return !harness.Alive(pid) }, "%s, pid %d, outlives the demo", name, pid)
	}
	next := exec.Command(harness.Kzfast(t), "demo", "--clients", "0", "--script", "q")
	next.Env = append(os.Environ(), "TMPDIR="+d.tmp)
	if out, err := next.CombinedOutput(); err != nil {
		t.Fatalf("the next demo: %v\n%s", err, out)
	}
	d.leavesNothing(t, pids)
}

// A port that is taken is no obstacle, whoever has it.
func demoPortsTaken(t *testing.T) {
	usual, ours := []string{"localhost:8001", "127.0.0.4:8001", "127.0.0.5:8001", "127.0.0.4:5942", "127.0.0.5:5943"}, 0
	for _, addr := range usual {
		if l, err := net.Listen("tcp", addr); err == nil {
			defer l.Close()
			ours++
		}
	}
	d := startDemo(t, "--clients", "20", "--script", "1")
	d.WaitFor("back after", 0, harness.DemoPatience)
	d.Signal(syscall.SIGTERM)
	if code := d.Exit(2 * harness.DemoPatience); code != 0 {
		t.Errorf("exit status %d, want 0", code)
	}
	text := d.Text(0)
	harness.InOrder(t, text, " is taken by ", "this demo has port ", "http://localhost:80", "all 20 clients connected", "back after")
	if ours == len(usual) && !strings.Contains(text, "pid "+harness.Itoa(os.Getpid())) {
		t.Error("the demo does not know who has the port")
	}
	if strings.Contains(text, "localhost:8001") {
		t.Error("the page is still said to be at port 8001")
	}
}

// A member is killed that answers 'kzfast client' while it counts its echoes: the client goes on at the
// other one, and the demo tells of it. Ctrl-C ends the demo.
func demoMemberKilled(t *testing.T) {
	d := startDemo(t, "--clients", "10")
	d.formed(t)
	c := harness.Start(t, t.TempDir(), "client", nil, harness.Kzfast(t), "client", "--count", "60", "--rate", "30", "--json", d.uri(t, "WebSockets"))
	c.WaitFor(`"text":"message 3"`, 0, harness.DemoPatience)
	name := map[string]string{d.uri(t, "member-1"): "member-1", d.uri(t, "member-2"): "member-2"}[clientMember(c.Text(0))]
	if name == "" {
		t.Fatalf("no member in:\n%s", c.Text(0))
	}
	pids := d.pids(t)
	syscall.Kill(pids[name], syscall.SIGKILL)
	if code := c.Exit(harness.DemoPatience); code != 0 {
		t.Errorf("exit status %d, want 0", code)
	}
	for _, word := range []string{name + " exited unexpectedly (signal: killed)", "declared " + name + " dead", "echoes lost 0"} {
		d.WaitFor(word, 0, harness.DemoPatience)
	}
	var sum struct {
		Event       string
		Back, Wrong int
		Members     []string
	}
	lines := bytes.Split(bytes.TrimSpace([]byte(c.Text(0))), []byte("\n"))
	if err := json.Unmarshal(lines[len(lines)-1], &sum); err != nil || sum.Event != "summary" {
		t.Fatalf("%v in the last line of:\n%s", err, c.Text(0))
	}
	if sum.Back != 60 || sum.Wrong != 0 || len(sum.Members) != 2 {
		t.Errorf("%sgot %+v, want 60 back from both members", integrity.MarkIf(sum.Wrong != 0), sum)
	}
	if !strings.Contains(c.Text(0), `"event":"closed"`) || !strings.Contains(c.Text(0), `"away":`) {
		t.Errorf("no word of the loss in:\n%s", c.Text(0))
	}
	t.Logf("%s", lines[len(lines)-1])
	d.Signal(syscall.SIGINT)
	if code := d.Exit(harness.DemoPatience); code != 0 {
		t.Errorf("exit status %d after Ctrl-C, want 0", code)
	}
	d.leavesNothing(t, pids)
}

// clientMember is the first member named in the client's JSON.
func clientMember(text string) string {
	m := regexp.MustCompile(`"member":"([^"]+)"`).FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	return m[1]
}
