//go:build linux

package operations

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// wakeups counts how often the threads of p have gone to sleep. Other processes on the machine hardly change that number.
func wakeups(t *testing.T, p *harness.Process) (sum int64) {
	t.Helper()
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", p.Cmd.Process.Pid))
	for _, file := range threads {
		status, _ := os.ReadFile(file)
		if _, rest, ok := strings.Cut(string(status), "\nvoluntary_ctxt_switches:"); ok {
			sum += harness.Atoi(t, strings.Fields(rest)[0])
		}
	}
	if sum == 0 {
		t.Skip("this kernel does not count context switches")
	}
	return sum
}

// awaitIdle waits for a window in which m wakes at most 30 times a second. Periodic work shows in every window, while a
// garbage collection, or a thread that is kept waiting for a processor, spoils only some.
func awaitIdle(t *testing.T, m *harness.Member) {
	t.Helper()
	const window, limit = 3 * time.Second, 30
	var rates []int
	began, before := time.Now(), wakeups(t, m.Process)
	idle := harness.Holds(harness.Patience, func() bool {
		if time.Since(began) < window {
			return false
		}
		after := wakeups(t, m.Process)
		rate := int(float64(after-before) / time.Since(began).Seconds())
		began, before, rates = time.Now(), after, append(rates, rate)
		return rate <= limit
	})
	if t.Logf("wake-ups a second: %v", rates); !idle {
		t.Fatalf("the idle member always wakes more than %d times a second", limit)
	}
}

func openOrFail(t *testing.T, m *harness.Member, path string) *harness.WSConn {
	t.Helper()
	c, err := harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestIdleMemberSleeps(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	r := harness.NewRig(t, 1)
	r.Members[0].Env = []string{"GOMAXPROCS=2"}
	m := r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", harness.Options("ws.inactivity.timeout", "1 hour")))
	awaitIdle(t, m)
	var last *harness.WSConn
	for range 200 {
		last = openOrFail(t, m, "/echo")
	}
	awaitIdle(t, m)
	if err := last.Echo("awake"); err != nil {
		t.Error(err)
	}
}

func TestTimeoutsFireOnTimeInAMemberThatWasIdle(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	const (
		timeout = 2 * time.Second
		early   = 200 * time.Millisecond // an inactivity timeout is counted by the coarse clock
		late    = 5 * time.Second        // for a busy machine; the engine's tests have the exact bound
	)
	connect := func(request string) func(*testing.T, *harness.Member) io.Reader {
		return func(t *testing.T, m *harness.Member) io.Reader {
			c, err := harness.Plain(m.Addr())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = c.Close() })
			_ = c.SetDeadline(harness.Deadline())
			_, _ = io.WriteString(c, strings.ReplaceAll(request, "{host}", m.Addr()))
			return c
		}
	}
	const seconds = "2 seconds"
	echo := func(options ...string) string {
		return harness.Svc("echo", "echo", "ws", "/echo", "", harness.Options(options...))
	}
	moved := harness.Svc("moved", "http.redirect", "http", "/", "",
		harness.Props("location", "http://example.com/", "status-code", "302")+harness.Options("http.keepalive.timeout", seconds))
	for name, tc := range map[string]struct {
		config string
		open   func(*testing.T, *harness.Member) io.Reader
	}{
		"handshake":  {"<kz:gateway>" + harness.Elements("kz:handshake.timeout", seconds) + "</kz:gateway>" + echo(), connect("GET /echo HTTP/1.1\r\n")},
		"keep-alive": {moved, connect("GET / HTTP/1.1\r\nHost: {host}\r\n\r\n")},
		"inactivity": {echo("ws.inactivity.timeout", seconds), connect(harness.UpgradeRequest("{host}", "/echo"))},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 1)
			r.Members[0].Env = []string{"GOMAXPROCS=2"}
			m := r.Run(0, tc.config)
			awaitIdle(t, m)
			began := time.Now()
			_, _ = io.Copy(io.Discard, tc.open(t, m))
			if took := time.Since(began); took < timeout-early || took > timeout+late {
				t.Errorf("the connection ended after %v, want %v", took, timeout)
			}
		})
	}
}
