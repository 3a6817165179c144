//go:build linux

package compatibility

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The real logrotate runs the manual's file under load. The user nobody stands in for the package's user kzfast: it has
// the unit's umask, and owns the folder of the log.
//
//ci:must-run // the access log loses no line when it is rotated
func TestWithLogrotate(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"root", "nobody"} {
		for _, mode := range []string{"create", "copytruncate"} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				t.Parallel()
				rotateUnderLoad(t, name, mode)
			})
		}
	}
}

func rotateUnderLoad(t *testing.T, userName, mode string) {
	const rotations = 3
	logrotate := harness.Installed(t, "logrotate", "logrotate")
	k := newTakeover(t)
	owner, dir := k.runAsService(userName)
	log := filepath.Join(dir, "access.log")
	k.startLogging(harness.Kzfast(t), log)
	config := k.write("logrotate.conf", k.logrotateFile(log, owner, mode))
	hasLines := func() bool { info, err := os.Stat(log); return err == nil && info.Size() > 20<<10 }

	stopLoad := k.requestNumberedPaths()
	for range rotations {
		harness.Eventually(t, harness.Patience, hasLines, "no lines arrive")
		if out, err := exec.Command(logrotate, "--force", "--state", k.path("logrotate.state"), config).CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("logrotate: %v: %s", err, out)
		}
	}
	harness.Eventually(t, harness.Patience, hasLines, "no lines arrive")
	sent := stopLoad()
	k.stop()

	files, _ := filepath.Glob(dir + "/*")
	if len(files) != rotations+1 {
		t.Errorf("the folder has %q", files)
	}
	paths := wantWholeLines(t, k.readLog(log))
	for _, file := range files[1:] {
		if mode == "create" { // a copy may end within a line
			paths = append(paths, wantWholeLines(t, k.readLog(file))...)
		} else if strings.Contains(k.readLog(file), "\x00") {
			t.Errorf("%s has NUL bytes", file)
		}
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { return path == "/first" })
	logged := len(paths)
	if distinct := len(slices.Compact(slices.Sorted(slices.Values(paths)))); distinct != logged || mode == "create" && logged != sent {
		t.Errorf("%d lines for %d of %d requests", logged, distinct, sent)
	}
	info, err := os.Stat(log)
	k.must(err)
	if uid := fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid); info.Mode() != 0o640 || uid != owner.Uid {
		t.Errorf("the log has the mode %v and the owner %s", info.Mode(), uid)
	}
}

// runAsService has the member run as a user who may read the test's files, and returns a folder of that user.
func (k *takeover) runAsService(name string) (owner *user.User, dir string) {
	k.t.Helper()
	setpriv := unprivileged(k.t)
	owner, err := user.Lookup(name)
	k.must(err)
	k.F.Spec.Shell = "umask 027;"
	if name != "root" {
		k.runBy(fmt.Sprintf("%s --reuid %s --regid %s --clear-groups --inh-caps +dac_read_search --ambient-caps +dac_read_search", setpriv, owner.Uid, owner.Gid))
	}
	dir, err = os.MkdirTemp("", "kzfast-logrotate-") // logrotate's su cannot enter the test's folder
	k.must(err)
	k.t.Cleanup(func() { os.RemoveAll(dir) })
	k.must(os.Chown(dir, int(harness.Atoi(k.t, owner.Uid)), int(harness.Atoi(k.t, owner.Gid))))
	return owner, dir
}

// logrotateFile returns the file of the manual, for this member.
func (k *takeover) logrotateFile(log string, owner *user.User, mode string) string {
	k.t.Helper()
	group, err := user.LookupGroupId(owner.Gid)
	k.must(err)
	text := regexp.MustCompile(`(?ms)^/var/log/kzfast/access.log \{.*?^\}\n`).FindString(string(harness.ReadFile(k.t, "../docs/reference/access-log.md")))
	if mode == "copytruncate" {
		text = regexp.MustCompile(`(?s)create .*endscript`).ReplaceAllString(text, mode)
	}
	text = regexp.MustCompile(`systemctl kill .*`).ReplaceAllString(text, fmt.Sprint("kill -USR1 ", k.Cmd.Process.Pid))
	return strings.NewReplacer("/var/log/kzfast/access.log", log, "kzfast kzfast", owner.Username+" "+group.Name).Replace(text)
}

// requestNumberedPaths has clients request a new path each time, until stop is called, which returns their number.
func (k *takeover) requestNumberedPaths() (stop func() int) {
	const clients, most = 4, 500_000
	var sent atomic.Int64
	var stopped atomic.Bool
	var all sync.WaitGroup
	client := &http.Client{Timeout: harness.Patience, Transport: &http.Transport{MaxIdleConnsPerHost: clients}}
	for range clients {
		all.Go(func() {
			for !stopped.Load() && sent.Load() < most {
				resp, err := client.Get(fmt.Sprintf("http://%s/%d", k.Addr(), sent.Add(1)))
				if err != nil {
					k.t.Error(err)
					return
				}
				io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
				time.Sleep(100 * time.Microsecond) // leaves the processor to logrotate
			}
		})
	}
	stop = func() int {
		stopped.Store(true)
		all.Wait()
		client.CloseIdleConnections()
		return int(sent.Load())
	}
	k.t.Cleanup(func() { stop() })
	return stop
}

func (k *takeover) readLog(path string) string {
	k.t.Helper()
	text := string(harness.ReadFile(k.t, path))
	if filepath.Ext(path) != ".gz" {
		return text
	}
	compressed, err := gzip.NewReader(strings.NewReader(text))
	k.must(err)
	plain, err := io.ReadAll(compressed)
	k.must(err)
	return string(plain)
}
