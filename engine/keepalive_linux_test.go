package engine

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestKeepalivesOfALargeEngineAreStaggered(t *testing.T) {
	e := start(t, Options{Loops: 1, MaxConns: 2 * staggerFrom})
	idle := make(chan int, 1)
	ln := listen(t, e, func(c *Conn) Handler {
		seconds, _ := unix.GetsockoptInt(int(c.fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)
		idle <- seconds
		return echoSend.on(c)
	})
	idleTimes := func() map[int]bool {
		seen := make(map[int]bool)
		for range 40 {
			e.Advance(tick)
			dial(t, ln.Addr())
			seen[receive(t, "accept", idle)] = true
		}
		return seen
	}
	if seen := idleTimes(); len(seen) != 1 || !seen[60] {
		t.Errorf("a small engine probes after %v s", seen)
	}
	e.live.Add(staggerFrom)
	defer e.live.Add(-staggerFrom)
	seen := idleTimes()
	for seconds := range seen {
		if seconds < 39 || seconds > 69 {
			t.Errorf("a probe after %d s", seconds)
		}
	}
	if len(seen) < 10 {
		t.Errorf("a large engine probes after only %d different times", len(seen))
	}
}
