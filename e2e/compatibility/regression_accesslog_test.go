//go:build linux

package compatibility

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestReleasesRegressionAccessLog(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{name: "full in another user's folder", run: fullLogInForeignFolder},
		regression{name: "full and mounted", run: fullMountedLog},
		regression{name: "full behind a link", run: fullLinkedLog},
		regression{name: "full standard output", run: fullStandardOutput},
		regression{name: "mode after SIGUSR1", run: modeAfterReopen},
		regression{name: "truncated after SIGUSR1", run: truncateAfterReopen},
		regression{name: "syslog socket", run: checkSyslogSocket},
	)
}

// fullLogBytes is the size at which an access log is rotated.
const fullLogBytes = 100 << 20

// fullFile creates a sparse file that has no room for another line.
func (k *takeover) fullFile(name string) string {
	k.t.Helper()
	k.must(os.Truncate(k.write(name, ""), fullLogBytes))
	return k.path(name)
}

// startLogging runs program with an access log and without clients. It does not read the standard output.
func (k *takeover) startLogging(program, log string) {
	k.t.Helper()
	if os.Link(program, k.Program) != nil {
		harness.Output(k.t, exec.Command("cp", program, k.Program))
	}
	k.writeConfig("", harness.Elements("kz:access.log", log, "kz:drain.linger", "0"))
	k.rig.LaunchAgain(k.Member)
	harness.Eventually(k.t, harness.Patience, func() bool { return responds("http://"+k.Addr()+"/first", http.StatusNotFound) }, "the gateway does not respond")
}

func (k *takeover) request(path string) {
	k.t.Helper()
	if !responds("http://"+k.Addr()+path, http.StatusNotFound) {
		k.t.Fatalf("no response for %s", path)
	}
}

// stop ends the member, which writes its last lines.
func (k *takeover) stop() {
	k.Signal(syscall.SIGTERM)
	k.Exit(harness.Patience)
}

func (k *takeover) reopenLog() {
	from := k.Mark()
	k.Signal(syscall.SIGUSR1)
	k.WaitFor("reopened", from, harness.Patience)
}

// wantLastLine stops the member after a request, and fails unless its line is in a file, behind an offset.
func (k *takeover) wantLastLine(path string, offset int64) error {
	k.t.Helper()
	k.request("/last")
	k.stop()
	f, err := os.Open(path)
	k.must(err)
	defer f.Close()
	text, err := io.ReadAll(io.NewSectionReader(f, offset, 1<<20))
	if !strings.Contains(string(text), "path=/last ") || strings.Contains(string(text), "\x00") {
		return errors.Join(err, fmt.Errorf("%s has %.200q", filepath.Base(path), text))
	}
	return nil
}

// inMountNamespace has the member start in a namespace of its own, after a mount with these arguments.
func (k *takeover) inMountNamespace(mount string) {
	k.t.Helper()
	if !harness.CanHaveDNS() {
		k.t.Skip("needs root for a mount namespace")
	}
	k.runBy(`unshare --mount sh -c 'mount ` + mount + ` && exec "$0" "$@"'`)
}

func fullLogInForeignFolder(t *testing.T, program string) error {
	k := newTakeover(t)
	k.runBy(unprivileged(t))
	log := k.fullFile("logs/access.log")
	k.giveAway(k.path("logs"))
	k.must(os.Chmod(k.path("logs"), 0o755))
	k.startLogging(program, log)
	return k.wantLastLine(log, fullLogBytes)
}

func fullMountedLog(t *testing.T, program string) error {
	k := newTakeover(t)
	outside, inside := k.fullFile("outside"), k.write("inside", "")
	k.inMountNamespace("--bind outside inside")
	k.startLogging(program, inside)
	return k.wantLastLine(outside, fullLogBytes)
}

func fullLinkedLog(t *testing.T, program string) error {
	k := newTakeover(t)
	k.must(os.Symlink(k.fullFile("target"), k.path("link")))
	k.startLogging(program, k.path("link"))
	return k.wantLastLine(k.path("target"), fullLogBytes)
}

// The link is what /dev/stdout is, which the broken release would replace. The output is opened without O_APPEND.
func fullStandardOutput(t *testing.T, program string) error {
	k := newTakeover(t)
	output := k.fullFile("output")
	k.must(os.Symlink("/proc/self/fd/1", k.path("stdout")))
	k.F.Spec.Shell = "exec 1<>output;"
	k.startLogging(program, k.path("stdout"))
	err := k.wantLastLine(output, fullLogBytes)
	_, replaced := os.Readlink(k.path("stdout"))
	return errors.Join(err, replaced)
}

// startAndMoveLog returns the path of an access log that the member has created anew after mv and SIGUSR1.
func (k *takeover) startAndMoveLog(program string) string {
	k.t.Helper()
	log := k.path("access.log")
	k.F.Spec.Shell = "umask 022;"
	k.startLogging(program, log)
	harness.Eventually(k.t, harness.Patience, func() bool { return k.logsRequests(log) }, "the access log stays empty")
	k.must(os.Rename(log, log+".1"))
	k.reopenLog()
	harness.Eventually(k.t, harness.Patience, func() bool { return k.logsRequests(log) }, "the access log has not been reopened")
	return log
}

func modeAfterReopen(t *testing.T, program string) error {
	k := newTakeover(t)
	info, err := os.Stat(k.startAndMoveLog(program))
	k.must(err)
	if info.Mode() != 0o640 {
		return fmt.Errorf("the new file has the mode %v", info.Mode())
	}
	return nil
}

func truncateAfterReopen(t *testing.T, program string) error {
	k := newTakeover(t)
	log := k.startAndMoveLog(program)
	k.must(os.Truncate(log, 0))
	return k.wantLastLine(log, 0)
}

func checkSyslogSocket(t *testing.T, program string) error {
	k := newTakeover(t)
	k.must(syscall.Mknod(k.path("log"), syscall.S_IFSOCK|0o600, 0))
	k.writeConfig("", harness.Elements("kz:access.log", k.path("log")))
	out, err := exec.Command(program, "check", "--resolve", k.path(k.Name+".xml")).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "syslog") {
		return fmt.Errorf("check does not tell: %s", out)
	}
	return nil
}
