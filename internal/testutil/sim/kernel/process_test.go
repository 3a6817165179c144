//go:build linux

package kernel

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"testing"
	"time"
)

func inSimulation(t *testing.T, seed uint64, f func(*Network)) {
	t.Helper()
	Need(t)
	if !Run(seed, f) {
		t.Fatal("deadlock")
	}
}

func TestPauseStopsGoroutinesAndTimers(t *testing.T) {
	inSimulation(t, 1, func(n *Network) {
		var woke, fired time.Duration
		p := n.NewHost("a").Start("p", func() {
			time.AfterFunc(2*time.Second, func() { fired = n.Elapsed() })
			time.Sleep(2 * time.Second)
			woke = n.Elapsed()
		})
		time.Sleep(time.Second)
		p.Pause()
		time.Sleep(time.Minute)
		p.Resume()
		time.Sleep(time.Second)
		if woke.Round(time.Second) != 61*time.Second || fired != woke {
			t.Errorf("the goroutine woke at %v, and the timer fired at %v", woke, fired)
		}
	})
}

func TestKillClosesSocketsAndEndsGoroutines(t *testing.T) {
	inSimulation(t, 1, func(n *Network) {
		ticks := 0
		server := n.NewHost("a", netip.MustParseAddr("10.0.0.1")).Start("server", func() {
			l, _ := new(net.ListenConfig).Listen(context.Background(), "tcp", ":80")
			c, _ := l.Accept()
			for range time.Tick(time.Second) {
				ticks++
				_, _ = c.Write([]byte("x"))
			}
		})
		time.AfterFunc(3500*time.Millisecond, server.Kill)
		n.NewHost("b", netip.MustParseAddr("10.0.0.2")).Start("client", nil).Do(func() {
			c, err := new(net.Dialer).DialContext(context.Background(), "tcp", "10.0.0.1:80")
			if err != nil {
				t.Error(err)
				return
			}
			got, err := io.ReadAll(c)
			if time.Sleep(time.Minute); string(got) != "xxx" || err != nil || ticks != 3 {
				t.Errorf("read %q, %v, with %d ticks", got, err, ticks)
			}
		})
	})
}

func TestTimeAdvancesWhileAMutexIsAwaited(t *testing.T) {
	inSimulation(t, 1, func(n *Network) {
		var mu sync.Mutex
		mu.Lock()
		time.AfterFunc(time.Hour, mu.Unlock)
		mu.Lock()
		defer mu.Unlock()
		if n.Elapsed() < time.Hour {
			t.Errorf("locked after %v", n.Elapsed())
		}
	})
}

func TestSeedDecidesRandomness(t *testing.T) {
	sample := func(seed uint64) (text string) {
		inSimulation(t, seed, func(*Network) {
			ready, m := make(chan int), make(map[string]bool)
			close(ready)
			for i := range 50 {
				m[fmt.Sprint(i)] = true
				select {
				case <-ready:
					text += "a"
				case <-ready:
					text += "b"
				}
			}
			for key := range m {
				text += key
			}
			text += fmt.Sprint(mathrand.Uint64(), rand.Text())
		})
		return text
	}
	if a, b, c := sample(1), sample(1), sample(2); a != b || a == c {
		t.Errorf("seed 1 gives\n%s\n%s\nand seed 2\n%s", a, b, c)
	}
}

func TestMemoryOfKilledProcessesIsFreed(t *testing.T) {
	const worlds, bytesEach = 100, 8 << 20
	for range worlds {
		inSimulation(t, 1, func(n *Network) {
			n.NewHost("a").Start("p", func() {
				held := make([]byte, bytesEach)
				<-make(chan int)
				runtime.KeepAlive(held)
			})
			time.Sleep(time.Second)
		})
	}
	var m runtime.MemStats
	if runtime.ReadMemStats(&m); m.HeapAlloc > worlds*bytesEach/4 {
		t.Errorf("%d MiB are in use", m.HeapAlloc>>20)
	}
}
