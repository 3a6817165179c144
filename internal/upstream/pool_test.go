package upstream

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestConcurrentRequestsAllFindABackendsFirstAddress(t *testing.T) {
	var resolved atomic.Bool
	p := New([]*Backend{{URI: "tcp://backend.test:80", Addrs: func() []netip.AddrPort {
		if !resolved.Load() {
			return nil
		}
		time.Sleep(10 * time.Millisecond) // as if the thread were preempted
		return []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:80")}
	}}}, Options{}, slog.New(slog.DiscardHandler))
	defer p.Stop()
	resolved.Store(true)
	var requests sync.WaitGroup
	for range 4 {
		requests.Go(func() {
			if got := len(p.Endpoints()); got != 1 {
				t.Errorf("got %d endpoints, want 1", got)
			}
		})
	}
	requests.Wait()
}
