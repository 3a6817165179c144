//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Peers that send without end do not keep the loops from standing still: what they send stays
// with the kernel until the loops go on.
func TestFreezeUnderFlood(t *testing.T) {
	e := start(t, Options{Loops: 1, ReadBuffer: 1 << 10})
	var read atomic.Int64
	ln := listen(t, e, (&funcs{data: func(_ *Conn, p []byte) { read.Add(int64(len(p))) }}).on)
	over := make(chan struct{})
	var peers sync.WaitGroup
	defer peers.Wait()
	defer close(over)
	for range 4 {
		c := dial(t, ln.Addr())
		peers.Go(func() {
			for b := make([]byte, 64<<10); ; {
				select {
				case <-over:
					return
				default:
					_, _ = c.Write(b)
				}
			}
		})
	}
	for range 20 {
		testkit.Eventually(t, "bytes are read", func() bool { return read.Swap(0) > 1<<20 })
		left := 0
		thaw, ok := e.Freeze(func(l *Loop) {
			l.mu.Lock()
			defer l.mu.Unlock()
			left = len(l.tasks)
		})
		if !ok {
			t.Fatal("the engine has stopped")
		}
		if left > 0 {
			t.Errorf("%d tasks were left", left)
		}
		thaw()
	}
}
