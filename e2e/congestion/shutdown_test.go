//go:build linux

package congestion

import (
	"context"
	"flag"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var closingClients = flag.Int("closing", 200, "number of clients that keep sending during a shutdown, each with a backend that never answers")

// Clients that ignore the Close frame and keep sending, whole messages or single bytes, cannot prolong a shutdown.
func TestShutdownEndsDespiteSendingClients(t *testing.T) {
	t.Parallel()
	const (
		timeout = 4 * time.Second
		margin  = 10 * time.Second // for a busy machine
	)
	clients, r := *closingClients, harness.NewRig(t, 1)
	backend := harness.WSBackend(t, backendHost(r), func(_ *http.Request, c *harness.WSConn) { io.Copy(io.Discard, c.In) })
	m := r.Run(0, harness.ProxyTo("/", "ws://"+backend.Addr+"/")+
		gatewaySettings("kz:drain.timeout", interval(timeout), "kz:ws.close.timeout", "600 s")) // so that only the deadline ends them

	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(r.Ctx)
	defer cancel()
	var closing atomic.Int32
	for i := range clients {
		c := m.Connect(t, "/")
		context.AfterFunc(ctx, func() { c.Close() })
		frame := harness.Frame(harness.OpBinary, make([]byte, 1000))
		bytesPerWrite := []int{len(frame), 1}[i%2]
		running.Go(func() { keepSending(ctx, c, frame, bytesPerWrite) })
		running.Go(func() {
			if harness.CloseCode(c) == 1001 {
				closing.Add(1)
			}
		})
	}

	began := time.Now()
	m.Signal(syscall.SIGTERM)
	if status := m.Exit(timeout + margin); status != 0 {
		t.Errorf("exit status %d, want 0", status)
	}
	peak := m.Cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
	t.Logf("the shutdown took %v, with a timeout of %v; peak memory: %d kB", time.Since(began), timeout, peak)
	running.Wait()
	if n := closing.Load(); int(n) < clients/2 {
		t.Errorf("%d clients got close code 1001, want at least the %d that send whole messages", n, clients/2)
	}
}

// keepSending repeats a frame, in up to ten writes a second, until a write fails or ctx ends.
func keepSending(ctx context.Context, c *harness.WSConn, frame []byte, bytesPerWrite int) {
	tick := time.NewTicker(time.Duration(max(*closingClients, 1000)) * 100 * time.Microsecond)
	defer tick.Stop()
	for at := 0; ctx.Err() == nil; at = (at + bytesPerWrite) % len(frame) {
		if _, err := c.Write(frame[at : at+bytesPerWrite]); err != nil {
			return
		}
		<-tick.C
	}
}
