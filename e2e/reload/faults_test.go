//go:build linux

package reload

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A subject is a member that is reloaded while something goes wrong. Its program is a file of its
// own, so that a test can put another one there.
type subject struct {
	*harness.Member
	crowd *harness.Crowd
	since time.Time // when all visitors were there
}

func newSubject(t *testing.T, spec harness.FleetSpec, visitors int) *subject {
	t.Helper()
	spec.Members, spec.Program = 1, "kzfast"
	f := harness.NewFleet(t, spec)
	p := &subject{Member: f.Members[0]}
	p.install("real", "")
	p.install("kzfast", "")
	p.Start()
	p.crowd = harness.NewCrowd(t, f, visitors)
	p.since = time.Now()
	return p
}

func (p *subject) path(name string) string { return filepath.Join(p.F.Dir, name) }

// install puts a program in a place at once: the one under test, or a shell script that has $real
// and $dir.
func (p *subject) install(name, script string) {
	p.F.T.Helper()
	next := p.path("next")
	var err error
	if script == "" {
		err = exec.Command("cp", harness.Kzfast(p.F.T), next).Run()
	} else {
		err = os.WriteFile(next, fmt.Appendf(nil, "#!/bin/sh\ndir='%s' real='%s'\n%s\n", p.F.Dir, p.path("real"), script), 0o755)
	}
	if err == nil {
		err = os.Rename(next, p.path(name))
	}
	if err != nil {
		p.F.T.Fatal(err)
	}
}

// hup reloads the member and waits for a line of its log.
func (p *subject) hup(line string) {
	p.F.T.Helper()
	from := p.Mark()
	p.Signal(syscall.SIGHUP)
	p.WaitFor(line, from, harness.Patience)
}

// undisturbed checks that nobody has lost a connection, or anything that he said.
func (p *subject) undisturbed() {
	p.F.T.Helper()
	p.crowd.Speak()
	p.crowd.Settle(harness.Patience, "visitors")
	if l := p.crowd.Since(p.since); len(l.Ends)+len(l.Wrong) > 0 {
		p.F.T.Errorf("%s%d visitors lost their connection, %d got a wrong echo", integrity.MarkIf(len(l.Wrong) > 0), len(l.Ends), len(l.Wrong))
	}
}

const (
	reloaded    = "INFO  reloaded in "
	notReloaded = "ERROR not reloaded, everything goes on as it was"
)

// Whatever is wrong with the program or the file, everybody stays, and a reload without the fault
// succeeds.
func TestReloadFaults(t *testing.T) {
	t.Parallel()
	p := newSubject(t, harness.FleetSpec{}, 20)
	config := p.path("member-1.xml")
	good, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	taken, err := net.Listen("tcp4", p.IP+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	another := fmt.Sprintf("<service><name>more</name><accept>ws://%s/more</accept><type>echo</type></service></gateway-config>", taken.Addr())
	for _, c := range []struct {
		name  string
		spoil func() error
		says  string
	}{
		{"file with a fault", func() error { return os.WriteFile(config, []byte("<gateway-config"), 0o600) }, "member-1.xml:1:"},
		{"no file", func() error { return os.Remove(config) }, "cannot read the configuration file"},
		{"file that is too large", func() error { return os.Truncate(config, 9<<20) }, "of 8 MB is exceeded"},
		{"folder in place of the file", func() error { _ = os.Remove(config); return os.Mkdir(config, 0o700) }, "not a regular file"},
		{"address that is taken", func() error {
			return os.WriteFile(config, []byte(strings.Replace(string(good), "</gateway-config>", another, 1)), 0o600)
		}, "already in use"},
		{"no program", func() error { return os.Remove(p.path("kzfast")) }, "no such file"},
		{"program that may not be run", func() error { return os.Chmod(p.path("kzfast"), 0o600) }, "permission denied"},
		{"program that is cut off", func() error {
			_ = os.Remove(p.path("kzfast"))
			return os.WriteFile(p.path("kzfast"), []byte("\x7fELF"), 0o700)
		}, "exec format error"},
		{"another program", func() error { p.install("kzfast", "exit 0"); return nil }, "is not a kzfast binary"},
		{"program that crashes", func() error { p.install("kzfast", "kill -SEGV $$"); return nil }, "segmentation fault"},
		{"program without the check", func() error { p.install("kzfast", "echo unknown flag >&2; exit 2"); return nil }, "unknown flag"},
		{"release before 1.9.0", func() error {
			p.install("kzfast", `"$real" "$@" | sed 's/"Release":"[^"]*"/"Release":"1.8.0"/'; exit`)
			return nil
		}, "needs release 1.9.0 or later on both sides; drain the member, and restart it"},
		{"program that goes after its check", func() error {
			p.install("kzfast", `"$real" "$@"; status=$?; rm "$dir/kzfast"; exit $status`)
			return nil
		}, "no such file"},
	} {
		if err := c.spoil(); err != nil {
			t.Fatal(c.name, err)
		}
		from := p.Mark()
		p.hup(notReloaded)
		if text := p.Text(from); !strings.Contains(text, c.says) {
			t.Errorf("%s: no %q in\n%s", c.name, c.says, text)
		}
		p.undisturbed()
		_ = os.RemoveAll(config)
		if err := os.WriteFile(config, good, 0o600); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(c.name, "file") && !strings.Contains(c.name, "address") { // those are found in place
			p.install("kzfast", "")
		}
	}
	p.hup(reloaded)
	p.undisturbed()
}

// A file that becomes bad after it was checked does not count: the text that was checked does.
func TestReloadFileSpoiltAfterCheck(t *testing.T) {
	t.Parallel()
	p := newSubject(t, harness.FleetSpec{}, 10)
	p.install("kzfast", `case "$*" in
*--rehearse=*) "$real" "$@"; status=$?; echo spoilt >"$dir/member-1.xml"; exit $status;;
esac
exec "$real" "$@"`)
	from := p.Mark()
	p.hup(reloaded)
	p.WaitFor(notReloaded, from, harness.Patience) // it looks again by itself
	p.undisturbed()
}

// A member at its limit of open files reloads, or goes on as it was.
func TestReloadWithoutFiles(t *testing.T) { harness.ByExec(t, testReloadWithoutFiles) }

func testReloadWithoutFiles(t *testing.T) {
	p := newSubject(t, harness.FleetSpec{Shell: "ulimit -n 160;"}, 10)
	for range 200 {
		if c, err := net.Dial("tcp4", p.Addr()); err == nil {
			defer c.Close()
		}
	}
	from := p.Mark()
	p.Signal(syscall.SIGHUP)
	harness.Eventually(t, harness.Patience, func() bool {
		return strings.Contains(p.Text(from), reloaded) || strings.Contains(p.Text(from), notReloaded)
	}, "no outcome")
	p.undisturbed()
}

// reloadSteps are where a reload can be held up: while the new program checks the configuration, and
// when it is the image of the process but has not begun.
var reloadSteps = map[string]string{"check": "*--rehearse=*)", "start": "*--rehearse=*) ;;\n*)"}

// hold has the next reload wait at a step, until goOn is called. The shell that waits starts no program: one would
// inherit the member's sockets, and could outlive it.
func (p *subject) hold(step string) (goOn func()) {
	p.F.T.Helper()
	if err := syscall.Mkfifo(p.path("go"), 0o600); err != nil {
		p.F.T.Fatal(err)
	}
	p.install("kzfast", `case "$*" in
`+reloadSteps[step]+` : >"$dir/held"; read -r word <"$dir/go";;
esac
exec "$real" "$@"`)
	goOn = sync.OnceFunc(func() {
		fifo, err := os.OpenFile(p.path("go"), os.O_RDWR, 0) // both, so that it waits for nobody
		if err != nil {
			return
		}
		defer fifo.Close()
		_, _ = fifo.WriteString("on\n")
		_ = os.WriteFile(p.path("now"), []byte("on\n"), 0o600)
		_ = os.Rename(p.path("now"), p.path("go")) // those that come later do not wait
	})
	p.F.T.Cleanup(goOn)
	p.Signal(syscall.SIGHUP)
	harness.Eventually(p.F.T, harness.Patience, func() bool { _, err := os.Stat(p.path("held")); return err == nil }, "the reload has not come to its %s", step)
	return goOn
}

// Signals that come during a reload count.
func TestSignalsDuringReload(t *testing.T) { harness.ByExec(t, testSignalsDuringReload) }

func testSignalsDuringReload(t *testing.T) {
	for step := range reloadSteps {
		t.Run("SIGTERM at "+step, func(t *testing.T) {
			t.Parallel()
			p := newSubject(t, harness.FleetSpec{}, 5)
			goOn := p.hold(step)
			p.Signal(syscall.SIGTERM)
			code := p.Exit(harness.Patience)
			goOn()
			if inOrder := code == 0 && strings.Contains(p.Tail(3), "Stopped server successfully"); inOrder != (step == "check") {
				t.Errorf("exit status %d\n%s", code, p.Tail(5))
			}
			p.Start()
			p.crowd.Settle(harness.Patience, "visitors after the restart")
		})
		t.Run("SIGHUP at "+step, func(t *testing.T) {
			t.Parallel()
			p := newSubject(t, harness.FleetSpec{}, 5)
			from, goOn := p.Mark(), p.hold(step)
			p.Signal(syscall.SIGHUP)
			goOn()
			p.WaitFor(reloaded, from, harness.Patience)
			p.undisturbed()
		})
		t.Run("SIGKILL at "+step, func(t *testing.T) {
			t.Parallel()
			p := newSubject(t, harness.FleetSpec{}, 5)
			goOn := p.hold(step)
			p.Kill()
			goOn()
			p.Start()
			p.crowd.Settle(harness.Patience, "visitors after the restart")
		})
	}
}

// An upgrade keeps everybody. After one whose program ends the old program is in place again.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	p := newSubject(t, harness.FleetSpec{}, 10)
	upgrade := func(program, watch string) (string, error) {
		out, err := exec.Command(harness.Kzfast(t), "upgrade", program, "--watch", watch, "--config", p.path("member-1.xml")).CombinedOutput()
		return string(out), err
	}
	if out, err := upgrade(p.path("real"), "10ms"); err != nil || !strings.Contains(out, "10 connections kept, none closed") || !strings.Contains(out, "Healthy for 10ms") {
		t.Fatalf("%v:\n%s", err, out)
	}
	p.undisturbed()
	p.install("broken", `case "$*" in
version|*--rehearse=*) exec "$real" "$@";;
esac`)
	said := make(chan string)
	go func() {
		out, err := upgrade(p.path("broken"), "1m")
		said <- fmt.Sprint(out, err)
	}()
	p.Exit(harness.Patience)
	harness.Eventually(t, harness.Patience, func() bool {
		text, err := os.ReadFile(p.path("kzfast"))
		return err == nil && strings.HasPrefix(string(text), "\x7fELF")
	}, "the old program is not in place again")
	p.Start() // as a service manager does
	if out := <-said; !strings.Contains(out, "the process has exited") || !strings.Contains(out, "is running again, in a new process") || !strings.HasSuffix(out, "exit status 1") {
		t.Error(out)
	}
	p.crowd.Settle(harness.Patience, "visitors after the restart")
}

// All members are reloaded one after the other, also that which is asked about the others.
func TestReloadAllMembers(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
	f.Start()
	c := harness.NewCrowd(t, f, 15)
	began := time.Now()
	for range 2 {
		out, err := exec.Command(harness.Kzfast(t), "reload", "--member", "all", "--config", filepath.Join(f.Dir, "member-2.xml")).CombinedOutput()
		if err != nil || strings.Count(string(out), ": reloaded in ") != 3 {
			t.Fatalf("%v:\n%s", err, out)
		}
	}
	c.Speak()
	c.Settle(harness.Patience, "visitors")
	if n := len(c.Since(began).Ends); n > 0 {
		t.Errorf("%d visitors lost their connection", n)
	}
}
