//go:build linux

package reload

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/e2e/harness"
)

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// A deployment is a member that runs as current/kzfast. The link leads to the folder 1 at first, which has a copy of the binary.
// The folder 2 has a link to the original.
type deployment struct {
	*harness.Rig
	member *harness.Member
}

func newDeployment(t *testing.T) deployment {
	t.Helper()
	r := harness.NewRig(t, 1)
	d := deployment{r, r.Members[0]}
	noError(t, os.Mkdir(d.path("1"), 0o700), os.Mkdir(d.path("2"), 0o700), os.Symlink(harness.Kzfast(t), d.path("2/kzfast")))
	harness.Output(t, exec.Command("cp", harness.Kzfast(t), d.path("1/kzfast")))
	d.moveLink("1")
	d.member.Program = d.path("current/kzfast")
	return d
}

func (d deployment) path(name string) string { return filepath.Join(d.Dir, name) }

func (d deployment) moveLink(release string) {
	d.T.Helper()
	noError(d.T, os.Symlink(release, d.path("next")), os.Rename(d.path("next"), d.path("current")))
}

func (d deployment) wantRunning(release string) {
	d.T.Helper()
	want, err := os.Stat(d.path(release + "/kzfast"))
	noError(d.T, err)
	got, err := os.Stat(fmt.Sprintf("/proc/%d/exe", d.member.Cmd.Process.Pid))
	if err != nil || !os.SameFile(got, want) {
		d.T.Fatalf("release %s does not run (%v):\n%s", release, err, d.member.Tail(10))
	}
}

func echoAt(path string) string { return harness.Svc("echo", "echo", "ws", path, "", "") }

func TestReloadFollowsTheLinkToTheBinary(t *testing.T) {
	t.Parallel()
	for name, shell := range map[string]string{
		"absolute": "",
		"relative": `exec current/kzfast "$@";`,
		"PATH":     `PATH=$PWD/current:$PATH; exec kzfast "$@";`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDeployment(t)
			d.Spec.Shell = shell
			m := d.Run(0, echoAt("/echo"))
			noError(t, os.Remove(d.path("current")))
			m.Reload()
			d.wantRunning("1")
			for _, release := range []string{"2", "1", "2"} {
				d.moveLink(release)
				m.Reload()
				d.wantRunning(release)
			}
		})
	}
}

func TestLinkIsFollowedAfterAFailedUpgrade(t *testing.T) {
	t.Parallel()
	d := newDeployment(t)
	m := d.Run(0, echoAt("/echo"))
	script := fmt.Sprintf(`#!/bin/sh
[ "$KZFAST_TAKEOVER" ] || exec %q "$@"
KZFAST_TAKEOVER="$KZFAST_TAKEOVER \"broken\"" exec "/proc/self/fd/${KZFAST_TAKEOVER#* }" "$@"
`, harness.Kzfast(t))
	noError(t, os.Mkdir(d.path("broken"), 0o700), os.WriteFile(d.path("script"), []byte(script), 0o600))
	harness.Output(t, exec.Command("install", d.path("script"), d.path("broken/kzfast")))
	d.moveLink("broken")
	if out, err := m.Try("reload"); err == nil || !strings.Contains(out, "broken") {
		t.Fatalf("%v: %s", err, out)
	}
	d.wantRunning("1")
	d.moveLink("2")
	m.Command("reload")
	d.wantRunning("2")
}

// Scripts for releases that ignored the link move it, and then run 'kzfast upgrade'.
func TestUpgradeCommandWorksAfterTheLinkHasMoved(t *testing.T) {
	t.Parallel()
	d := newDeployment(t)
	m := d.Run(0, echoAt("/echo"))
	d.moveLink("2")
	m.Upgrade(harness.Kzfast(t), d.path("current/kzfast"))
	d.wantRunning("1")
}

func TestReloadFollowsTheLinkToTheWorkingDirectory(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]string{"in place": harness.Kzfast(t), "new process": "./kzfast"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDeployment(t)
			m := d.member
			for _, release := range []string{"1", "2"} {
				d.WriteConfig(m, echoAt("/"+release))
				noError(t, os.Rename(d.path(m.Name+".xml"), d.path(release+"/member.xml")))
			}
			d.Spec.Shell = fmt.Sprintf("cd current; exec %q -config member.xml;", program)
			d.LaunchAgain(m)
			m.WaitFor(harness.Started, 0, harness.Patience)
			d.moveLink("2")
			noError(t, os.RemoveAll(d.path("1")))
			m.Reload()
			m.Connect(t, "/2")
			harness.Output(t, exec.Command(harness.Kzfast(t), "healthcheck", "--config", d.path("current/member.xml")))
		})
	}
}

func TestReloadOfARelativePathNeedsTheWorkingDirectory(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]string{"in place": harness.Kzfast(t), "new process": "../current/kzfast"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDeployment(t)
			m := d.member
			noError(t, os.Mkdir(d.path("work"), 0o700))
			d.WriteConfig(m, echoAt("/1"))
			d.Spec.Shell = fmt.Sprintf("cd work; exec %q -config ../%s.xml;", program, m.Name)
			d.LaunchAgain(m)
			m.WaitFor(harness.Started, 0, harness.Patience)
			d.moveLink("2")
			d.WriteConfig(m, echoAt("/2"))
			noError(t, os.Remove(d.path("work")))
			if out, err := m.Try("reload"); err == nil || !strings.Contains(out, "the working directory, which has been removed") {
				t.Fatalf("%v: %s", err, out)
			}
			m.Connect(t, "/1")
			noError(t, os.Mkdir(d.path("work"), 0o700))
			m.Command("reload")
			m.Connect(t, "/2")
		})
	}
}

func TestAdminSocketReturnsAfterACleaner(t *testing.T) {
	t.Parallel()
	parent, err := os.MkdirTemp(harness.Scratch, "admin-")
	noError(t, err)
	dir, r := filepath.Join(parent, "run"), harness.NewRig(t, 1)
	m := r.Run(0, "<kz:gateway>"+harness.Elements("kz:admin.socket", dir+"/s")+"</kz:gateway>"+echoAt("/echo"))
	wantAnswer := func() {
		t.Helper()
		harness.Eventually(t, harness.Patience, func() bool { _, err := m.Try("members"); return err == nil }, "the socket has not returned")
	}
	noError(t, os.Rename(dir, dir+".1"))
	wantAnswer()

	m.ReplaceProgram()
	noError(t, os.Rename(dir, dir+".2"))
	m.Reload()
	wantAnswer()

	noError(t, os.Chmod(dir, 0o777), os.Remove(dir+"/s"))
	m.WaitFor("resource missing", 0, harness.Patience)
	m.Command("healthcheck")
	noError(t, os.Chmod(dir, 0o700))
	wantAnswer()
	m.WantNoAlarm(t, "resource_missing")
}

func TestUpgradeKeepsAChangedFileLimit(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	r.Spec.Shell = "ulimit -Sn 500; ulimit -Hn 1000;"
	m := r.Run(0, echoAt("/echo"))
	limit := unix.Rlimit{Cur: 1000, Max: 1000} // Go has chosen 999, and a higher hard limit would need a capability
	noError(t, unix.Prlimit(m.Cmd.Process.Pid, unix.RLIMIT_NOFILE, &limit, nil))
	m.ReplaceProgram()
	m.Reload()
	if err := unix.Prlimit(m.Cmd.Process.Pid, unix.RLIMIT_NOFILE, nil, &limit); err != nil || limit.Cur != 1000 {
		t.Errorf("the limit is %+v: %v", limit, err)
	}
}
