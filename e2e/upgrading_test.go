//go:build linux

package e2e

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

// echoAlone writes the configuration of a gateway with an echo service, and answers its address.
func echoAlone(t *testing.T) (file, addr string) {
	t.Helper()
	addr = fmt.Sprintf("%s.1:%d", freeNetwork(t), freePort())
	file = filepath.Join(testFolder(t), "member.xml")
	text := `<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway"><service><name>echo</name><accept>ws://` + addr +
		`/echo</accept><type>echo</type></service></gateway-config>`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file, addr
}

// Systemd understands every line of the unit.
func TestUpgradingUnit(t *testing.T) {
	t.Parallel()
	analyze := installed(t, "systemd-analyze", "systemd")
	text, err := os.ReadFile("../deploy/kzfast.service")
	if err != nil {
		t.Fatal(err)
	}
	unit := strings.NewReplacer("/usr/local/bin/kzfast", kzfast(t), "User=kzfast", "User=root").Replace(string(text))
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
	config, addr := echoAlone(t)
	argv := []string{installed(t, "unshare", "util-linux"), "--pid", "--fork", "--kill-child", "--mount-proc"}
	entry := regexp.MustCompile(`(?m)^ENTRYPOINT \[(.*)\]$`).FindStringSubmatch(shownFor(t, "dockerfile"))
	for _, quoted := range strings.Split(entry[1], ", ") {
		arg, err := strconv.Unquote(quoted)
		if err != nil {
			t.Fatal(err)
		}
		argv = append(argv, strings.NewReplacer(shownProgram, kzfast(t), shownConfig, config).Replace(arg))
	}
	p := start(t, testFolder(t), "container", nil, argv...)
	p.waitFor("Started server successfully", 0, patience)
	of := func(file string) string {
		b, _ := os.ReadFile("/proc/" + file)
		return strings.TrimSpace(string(b))
	}
	first := of(fmt.Sprintf("%d/task/%[1]d/children", p.cmd.Process.Pid))
	if ids := strings.Fields(regexp.MustCompile(`(?m)^NSpid:.*`).FindString(of(first + "/status"))); len(ids) == 0 || ids[len(ids)-1] != "1" {
		t.Fatalf("the gateway has the ids %q, want 1 as the last", ids)
	}
	pid := int(atoi(t, first))
	c, err := open(plain, addr, "ws://"+addr+"/echo")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for n := range 3 {
		at := p.mark()
		if err := syscall.Kill(pid, syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		p.waitFor("reloaded", at, patience)
		if err := c.echo(fmt.Sprint("after reload ", n)); err != nil {
			t.Fatalf("reload %d: %v\n%s", n, err, p.text(0))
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
	if code := p.exit(patience); code != 0 {
		t.Errorf("exit status %d, want 0\n%s", code, p.tail(10))
	}
}
