//go:build linux

package operations

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The simulation's timers cover each timeout. This test shows that a real process notices a real pause.
func TestTimeoutsDoNotCountAStop(t *testing.T) {
	t.Parallel()
	const timeout, seconds = 4 * time.Second, "4 seconds"
	m := harness.NewRig(t, 1).Run(0, "<kz:gateway>"+harness.Elements("kz:handshake.timeout", seconds)+"</kz:gateway>"+
		harness.Svc("echo", "echo", "ws", "/echo", "", harness.Options("ws.inactivity.timeout", seconds)))
	slow, err := harness.Plain(m.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	requestLine, rest, _ := strings.Cut(harness.UpgradeRequest(m.Addr(), "/echo"), "\n")
	io.WriteString(slow, requestLine+"\n")
	healthy, dead := openOrFail(t, m, "/echo"), openOrFail(t, m, "/echo")

	m.Signal(syscall.SIGSTOP)
	time.Sleep(timeout + 300*time.Millisecond)
	m.Signal(syscall.SIGCONT)

	healthy.SetDeadline(harness.Deadline())
	if _, _, err := healthy.ReadFrame(); err != nil {
		t.Fatalf("no ping follows the pause: %v", err)
	}
	time.Sleep(300 * time.Millisecond) // the round trip of a distant client
	if err := healthy.Echo("still here"); err != nil {
		t.Errorf("the healthy WebSocket: %v", err)
	}
	slow.SetDeadline(harness.Deadline())
	io.WriteString(slow, rest)
	if res, err := http.ReadResponse(bufio.NewReader(slow), nil); err != nil || res.StatusCode != http.StatusSwitchingProtocols {
		t.Errorf("the handshake that spans the pause: %v, %v", res, err)
	}
	dead.SetDeadline(harness.Deadline())
	if _, err := io.Copy(io.Discard, dead); err != nil {
		t.Errorf("the dead WebSocket was not closed: %v", err)
	}
}
