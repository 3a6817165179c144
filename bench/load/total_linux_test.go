package load

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/bench/wire"
)

// withTotal gives o a process to stop in place of server and backend, which run in the test's own.
func withTotal(t *testing.T, o Options, total int) Options {
	t.Helper()
	standIn := exec.Command("sleep", "600")
	if err := standIn.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = standIn.Process.Kill()
		_ = standIn.Wait()
	})
	o.Total, o.PID, o.Backend = total, standIn.Process.Pid, standIn.Process.Pid
	return o
}

func TestTotalIsExact(t *testing.T) {
	for _, calm := range []bool{false, true} {
		var messages atomic.Int64
		counting := func(_ int, b []byte) []byte { messages.Add(1); return b }
		o := withTotal(t, short(Echo, listen(t, liar{counting, wire.Accept}.serve)), 29)
		o.Calm = calm
		if r, err := Run(o); err != nil || r.Messages != 29 || messages.Load() != 29 {
			t.Errorf("calm %v: counted %d, the server got %d, %v; want 29", calm, r.Messages, messages.Load(), err)
		}
	}
}

func TestTotalCountsNoFailure(t *testing.T) {
	for want, response := range map[string]string{
		"got status 503":         "HTTP/1.1 503 Service Unavailable\r\n\r\n",
		"0 operations succeeded": "",
	} {
		addr := listen(t, func(c net.Conn) {
			defer c.Close()
			_, _ = c.Read(make([]byte, 4096))
			fmt.Fprint(c, response)
		})
		if _, err := Run(withTotal(t, short(Redirect, addr), 5)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
