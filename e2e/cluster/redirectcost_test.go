//go:build linux

package cluster

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// redirectStorm queues clients at a stopped member. Each sends early with its request, and late once the member runs again.
// All must read a whole redirect. It repeats that until the member has ended some connections, as it does in a storm.
func redirectStorm(t *testing.T, m *harness.Member, early, late string) {
	t.Helper()
	harness.Eventually(t, harness.Patience, func() (ended bool) {
		clients := make([]net.Conn, 120)
		m.Signal(syscall.SIGSTOP)
		for i := range clients {
			c, err := harness.Plain(m.Addr())
			if err != nil {
				t.Fatal(err)
			}
			_ = c.SetDeadline(time.Now().Add(harness.Patience))
			_, _ = io.WriteString(c, harness.UpgradeRequest(m.F.Authority(), "/echo", harness.Follows)+early)
			clients[i] = c
		}
		m.Signal(syscall.SIGCONT)
		for _, b := range []byte(late) {
			for _, c := range clients {
				_, _ = c.Write([]byte{b})
			}
		}
		for i, c := range clients {
			r, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil || r.StatusCode != http.StatusFound || len(r.Cookies()) != 1 {
				t.Fatalf("client %d: %+v, %v", i, r, err)
			}
			ended = ended || r.Close
			r.Body.Close()
			c.Close()
		}
		return ended
	}, "the member keeps every redirected connection")
}

func memberWithOneLoop(t *testing.T) *harness.Member {
	t.Helper()
	m := harness.NewFleet(t, harness.FleetSpec{Members: 1}).Members[0]
	m.Conf.Gateway = append(m.Conf.Gateway, harness.Setting{Name: "kz:loops", Text: "1"})
	m.Start()
	return m
}

func TestClientThatSendsMoreReadsItsWholeRedirect(t *testing.T) {
	t.Parallel()
	m := memberWithOneLoop(t)
	more := "GET /" + strings.Repeat("x", 20)
	redirectStorm(t, m, more, "")
	redirectStorm(t, m, "", more)
	redirectStorm(t, m, more, more)
}

func TestRedirectTakesFiveSystemCalls(t *testing.T) {
	t.Parallel()
	program := harness.Installed(t, "strace", "strace")
	m := memberWithOneLoop(t)
	strace := harness.Start(t, t.TempDir(), "strace", nil, program, "-f", "-y", "-e", "trace=%desc,%net", "-e", "status=successful,failed", "-p", strconv.Itoa(m.Cmd.Process.Pid))
	harness.Eventually(t, harness.Patience, func() bool { return strace.Ended() || strings.Contains(strace.Text(0), "attached") }, "strace does not attach")
	if strace.Ended() {
		t.Skipf("this system does not allow ptrace: %s", strace.Text(0))
	}
	var redirects map[string]int
	harness.Eventually(t, harness.Patience, func() bool {
		redirectStorm(t, m, "", "")
		redirects = callsOfEndedRedirects(strace.Text(0))
		return len(redirects) > 0
	}, "the trace has no redirect that is sent with its FIN")
	const want = "accept4 recvfrom sendto shutdown close"
	for calls, n := range redirects {
		if calls != want && strings.Count(calls, "recvfrom") == 1 || redirects[want] == 0 { // a client may have come before SIGSTOP took effect
			t.Errorf("%d redirects took the calls %s, want %s", n, calls, want)
		}
	}
}

// tracedCall matches a call and the inode of its last socket, which for accept4 is the result. A descriptor would not do:
// strace may report its reuse before another thread's close.
var tracedCall = regexp.MustCompile(`(\w+)\(.*<socket:\[(\d+)\]>(.*)`)

// callsOfEndedRedirects counts the sequences of system calls on sockets whose response has waited for the FIN.
func callsOfEndedRedirects(trace string) map[string]int {
	counts, calls, ends := map[string]int{}, map[string][]string{}, map[string]bool{}
	trace = strings.ReplaceAll(trace, " <unfinished ...>\n", "") // strace breaks a line when another thread has an event during the call
	for _, match := range tracedCall.FindAllStringSubmatch(trace, -1) {
		name, socket, args := match[1], match[2], match[3]
		calls[socket] = append(calls[socket], name)
		ends[socket] = ends[socket] || strings.Contains(args, "MSG_MORE")
		if name == "close" && ends[socket] {
			counts[strings.Join(calls[socket], " ")]++
		}
	}
	return counts
}
