//go:build linux

package compatibility

import (
	"bufio"
	"fmt"
	"maps"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// longPath makes lines that soon fill a page or a pipe.
var longPath = "/" + strings.Repeat("x", 200)

// wantWholeLines fails the test unless text consists of whole lines of requests, and returns their paths.
func wantWholeLines(t *testing.T, text string) (paths []string) {
	t.Helper()
	for line := range strings.Lines(text) {
		_, rest, _ := strings.Cut(line, " path=")
		path, _, _ := strings.Cut(rest, " ")
		if !strings.HasPrefix(line, "ts=") || strings.Count(line, "ts=") != 1 || !strings.Contains(rest, " agent=") || !strings.HasSuffix(line, "\n") {
			t.Fatalf("the log has the line %.400q", line)
		}
		paths = append(paths, path)
	}
	return paths
}

// logToFullDisk starts a member, and fills the disk of its access log after the first line. text reads the log.
func (k *takeover) logToFullDisk() (filler string, text func() string) {
	t := k.t
	t.Helper()
	k.write("disk/hidden", "")
	k.inMountNamespace("-t tmpfs -o size=256k tmpfs disk")
	k.startWithAlarms(harness.Kzfast(t), k.path("disk/access.log"))
	disk := fmt.Sprintf("/proc/%d/root%s/", k.Cmd.Process.Pid, k.path("disk"))
	text = func() string { return string(harness.ReadFile(t, disk+"access.log")) }
	harness.Eventually(t, harness.Patience, func() bool { return text() != "" }, "the access log stays empty")
	if os.WriteFile(disk+"filler", make([]byte, 256<<10), 0o600) == nil {
		t.Fatal("the disk is not full")
	}
	return disk + "filler", text
}

func TestAccessLogOutlastsAFullDisk(t *testing.T) {
	t.Parallel()
	k := newTakeover(t)
	filler, text := k.logToFullDisk()
	const requests = 250 // more than a page of 64 kB
	for range requests {
		k.request(longPath)
	}
	k.WantAlarm(t, resourceMissing, "the access log", "no space left")
	k.must(os.Remove(filler))
	k.WantNoAlarm(t, resourceMissing)
	harness.Eventually(t, harness.Patience, func() bool { s := text(); return strings.Count(s, longPath) == requests && s[len(s)-1] == '\n' }, "lines are lost")
	wantWholeLines(t, text())
}

func TestUpgradeCountsTheLinesThatWaitForAFullDisk(t *testing.T) {
	t.Parallel()
	k := newTakeover(t)
	filler, text := k.logToFullDisk()
	const requests = 250
	for round := 1; round <= 2; round++ {
		for range requests {
			k.request(longPath)
		}
		k.WantAlarm(t, resourceMissing, "no space left")
		from := k.Mark()
		k.ReplaceProgram()
		if reloaded, err := k.hangUp(); !reloaded {
			t.Fatalf("no upgrade: %v", err)
		}
		k.WaitFor("log lines dropped", from, harness.Patience)
		lost := float64(1 + round*requests - strings.Count(text(), "\n"))
		if got := maps.Collect(k.Samples())["gateway_log_dropped_total"]; got != lost {
			t.Errorf("upgrade %d: %v lines are counted as dropped, want %v", round, got, lost)
		}
	}
	k.must(os.Remove(filler))
	k.request("/last")
	harness.Eventually(t, harness.Patience, func() bool { return strings.Contains(text(), "path=/last ") }, "the log has not returned")
	if s := text(); s[strings.LastIndex(s, "ts=")-1] != '\n' {
		t.Errorf("the log ends with %q", s[len(s)-500:])
	}
}

func TestAccessLogOutlastsAForbiddenFile(t *testing.T) {
	t.Parallel()
	k := newTakeover(t)
	k.runBy(unprivileged(t))
	log := k.path("access.log")
	k.startWithAlarms(harness.Kzfast(t), log)
	replace := func(text string) {
		k.must(os.Rename(log, log+".1"))
		k.giveAway(k.write("access.log", text))
		k.reopenLog()
	}
	logsTo := func(file string) {
		t.Helper()
		harness.Eventually(t, harness.Patience, func() bool { return k.logsRequests(file) }, "no lines arrive in %s", file)
	}
	replace("") // as logrotate's create does with the wrong owner
	logsTo(log)
	replace("another user's line\n")
	k.WantAlarm(t, resourceMissing, "permission denied")
	logsTo(log + ".1")
	k.must(os.Chown(log, 0, 0))
	k.WantNoAlarm(t, resourceMissing)
	logsTo(log)
}

func TestAccessLogPipeHoldsNothingUp(t *testing.T) {
	t.Parallel()
	k := newTakeover(t)
	k.must(syscall.Mkfifo(k.path("pipe"), 0o600))
	k.startWithAlarms(harness.Kzfast(t), k.path("pipe"))
	k.WantAlarm(t, resourceMissing, "without a reader")
	reader, err := os.OpenFile(k.path("pipe"), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	k.must(err)
	defer reader.Close()
	k.WantNoAlarm(t, resourceMissing)
	for range 300 {
		k.request(longPath)
	}
	k.WantAlarm(t, resourceMissing, "not responding")
	k.ReplaceProgram()
	if reloaded, err := k.hangUp(); !reloaded {
		t.Fatalf("no upgrade: %v", err)
	}
	for range 30 {
		k.request(longPath)
	}
	k.stop()
	text, _ := bufio.NewReader(reader).ReadString(0)
	if paths := wantWholeLines(t, text); len(paths) < 2 || paths[0] != "/first" {
		t.Errorf("the pipe has %.200q", text)
	}
}

// Under systemd, /dev/stdout is a socket, which cannot be opened by its path.
func TestAccessLogOnJournalSocket(t *testing.T) {
	t.Parallel()
	k := newTakeover(t)
	journal, err := net.Listen("tcp", k.IP+":0")
	k.must(err)
	defer journal.Close()
	k.must(os.Symlink("/proc/self/fd/1", k.path("stdout")))
	k.runBy(harness.Installed(t, "bash", "bash") + ` -c 'exec "$0" "$@" >/dev/tcp/` + strings.Replace(journal.Addr().String(), ":", "/", 1) + "'")
	k.startLogging(harness.Kzfast(t), k.path("stdout"))
	c, err := journal.Accept()
	k.must(err)
	defer c.Close()
	k.stop()
	c.SetReadDeadline(harness.Deadline())
	if text, _ := bufio.NewReader(c).ReadString(0); !strings.Contains(text, "path=/first ") {
		t.Errorf("the socket has got %q", text)
	}
}

// startWithAlarms also waits for the admin socket, which opens after the ports.
func (k *takeover) startWithAlarms(program, log string) {
	k.t.Helper()
	k.startLogging(program, log)
	k.WaitFor("admin socket", k.Began, harness.Patience)
}
