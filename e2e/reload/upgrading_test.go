//go:build linux

package reload

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// shownFor answers the examples of docs/zero-downtime.md in that language.
func shownFor(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile("../docs/zero-downtime.md")
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllSubmatch(page, -1)
	if len(m) != 1 {
		t.Fatalf("%d examples in %s, want 1", len(m), language)
	}
	return string(m[0][1])
}

// shownPaths are those of the examples: of the program and of its configuration.
const shownProgram, shownConfig = "/opt/kzfast/kzfast", "/etc/kzfast/member.xml"

// Systemd understands every line of the unit.
func TestUpgradingUnit(t *testing.T) {
	t.Parallel()
	analyze := harness.Installed(t, "systemd-analyze", "systemd")
	text, err := os.ReadFile("../deploy/kzfast.service")
	if err != nil {
		t.Fatal(err)
	}
	unit := strings.NewReplacer("/usr/local/bin/kzfast", harness.Kzfast(t), "User=kzfast", "User=root").Replace(string(text))
	file := filepath.Join(t.TempDir(), "kzfast.service")
	if err := os.WriteFile(file, []byte(unit), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(analyze, "verify", "--man=no", "--recursive-errors=no", file).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%v: %s", err, out)
	}
}

// As the first process of a container, started as the Dockerfile does, a gateway reloads and ends
// as anywhere else, and leaves no zombies.
func TestFirstProcessOfContainer(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root may make namespaces")
	}
	config, addr := harness.EchoAlone(t)
	argv := []string{harness.Installed(t, "unshare", "util-linux"), "--pid", "--fork", "--kill-child", "--mount-proc"}
	entry := regexp.MustCompile(`(?m)^ENTRYPOINT \[(.*)\]$`).FindStringSubmatch(shownFor(t, "dockerfile"))
	for _, quoted := range strings.Split(entry[1], ", ") {
		arg, err := strconv.Unquote(quoted)
		if err != nil {
			t.Fatal(err)
		}
		argv = append(argv, strings.NewReplacer(shownProgram, harness.Kzfast(t), shownConfig, config).Replace(arg))
	}
	p := harness.Start(t, harness.TestFolder(t), "container", nil, argv...)
	p.WaitFor("Started server successfully", 0, harness.Patience)
	of := func(file string) string {
		b, _ := os.ReadFile("/proc/" + file)
		return strings.TrimSpace(string(b))
	}
	first := of(fmt.Sprintf("%d/task/%[1]d/children", p.Cmd.Process.Pid))
	if ids := strings.Fields(regexp.MustCompile(`(?m)^NSpid:.*`).FindString(of(first + "/status"))); len(ids) == 0 || ids[len(ids)-1] != "1" {
		t.Fatalf("the gateway has the ids %q, want 1 as the last", ids)
	}
	pid := int(harness.Atoi(t, first))
	c, err := harness.Open(harness.Plain, addr, "ws://"+addr+"/echo")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for n := range 3 {
		at := p.Mark()
		if err := syscall.Kill(pid, syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		p.WaitFor("reloaded", at, harness.Patience)
		if err := c.Echo(fmt.Sprint("after reload ", n)); err != nil {
			t.Fatalf("reload %d: %v\n%s", n, err, p.Text(0))
		}
		tasks, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
		for _, task := range tasks {
			if left := of(strings.TrimPrefix(task, "/proc/")); left != "" {
				t.Errorf("children after reload %d: %s", n, left)
			}
		}
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := p.Exit(harness.Patience); code != 0 {
		t.Errorf("exit status %d, want 0\n%s", code, p.Tail(10))
	}
}
