//go:build linux

package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A gateway reloads within its process unless its program has changed on disk. In a subtest named "exec", the harness
// replaces the program by a copy before every reload, so that the gateway executes itself as in an upgrade.

// BothWays runs test with reloads in place, and beside that with reloads by execve.
func BothWays(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	for _, method := range []api.ReloadMethod{api.InPlace, api.Exec} {
		t.Run(string(method), func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

// ByExec runs test with reloads by execve.
func ByExec(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	t.Run(string(api.Exec), test)
}

// Execs reports whether the reloads of t are by execve.
func Execs(t testing.TB) bool { return slices.Contains(strings.Split(t.Name(), "/"), string(api.Exec)) }

// Signal sends a signal to the member's process.
func (m *Member) Signal(s syscall.Signal) {
	if s == syscall.SIGHUP {
		m.beforeCommand([]string{"reload"})
	}
	m.Process.Signal(s)
}

func (m *Member) beforeCommand(args []string) {
	if len(args) == 0 || args[0] != "reload" || !Execs(m.F.T) {
		return
	}
	members := []*Member{m}
	if slices.Contains(args, "--member") {
		members = m.F.Members
	}
	for _, member := range members {
		member.ReplaceProgram()
	}
}

// ownLink returns a path of the program under test that only m runs.
func (m *Member) ownLink() string {
	path := filepath.Join(m.F.Dir, m.Name+".bin", "kzfast")
	if _, err := os.Stat(path); err == nil {
		return path
	}
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err == nil {
		err = linkOrCopy(Kzfast(m.F.T), path)
	}
	if err != nil {
		m.F.T.Fatal(err)
	}
	return path
}

func linkOrCopy(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	return exec.Command("cp", from, to).Run()
}

// ReplaceProgram puts an identical file in the place of the program that m runs, so that its next reload is by execve. It
// does nothing if the file has been replaced already.
func (m *Member) ReplaceProgram() {
	m.F.T.Helper()
	if m.Process == nil {
		return
	}
	path, running := m.Runs(), fmt.Sprintf("/proc/%d/exe", m.Cmd.Process.Pid)
	if !isSameFile(path, running) {
		return
	}
	next := path + ".next"
	other, err := buildOf(m.F.T).twin()
	switch {
	case err != nil:
	case isSameFile(path, Kzfast(m.F.T)):
		err = linkOrCopy(other, next)
	case isSameFile(path, other):
		err = linkOrCopy(Kzfast(m.F.T), next)
	default:
		err = exec.Command("cp", path, next).Run()
	}
	if err == nil {
		err = os.Rename(next, path)
	}
	if err != nil {
		m.F.T.Errorf("replacing %s: %v", path, err)
	}
}

func isSameFile(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	return errX == nil && errY == nil && os.SameFile(x, y)
}
