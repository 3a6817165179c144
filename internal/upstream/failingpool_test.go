package upstream

import (
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

func failRequest(p *Pool) {
	l := p.NewLease(Request{})
	_ = l.Acquire()
	l.Responded(http.StatusServiceUnavailable)
	l.Release()
}

// Each prolongation visits every endpoint.
func TestStormLastsWhileAllFailButIsSeldomProlonged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests, interval = 1000, time.Millisecond
		p := largePool(t, 10, 1, Options{Policy: RoundRobin})
		for range requests {
			failRequest(p)
			time.Sleep(interval)
		}
		ends := make(map[int64]bool)
		for range requests {
			time.Sleep(interval)
			failRequest(p)
			end := p.stormUntil.Load()
			if left := time.Duration(end - monotonic.Now()); left < stormTime*99/100 || left > stormTime {
				t.Fatalf("after a failure, the storm lasts for %v, want about %v", left, stormTime)
			}
			ends[end] = true
		}
		if len(ends) > requests/10 {
			t.Errorf("%d failures have prolonged the storm %d times", requests, len(ends))
		}
	})
}

func BenchmarkFailingPool(b *testing.B) {
	for policy, name := range []string{"in-order", "least-connections", "round-robin"} {
		for _, n := range []int{2, 1000} {
			b.Run(name+"/"+strconv.Itoa(n), func(b *testing.B) {
				p := largePool(b, n, 1, Options{Policy: Policy(policy)})
				for range 2 * longRun * n {
					failRequest(p)
				}
				for b.Loop() {
					failRequest(p)
				}
			})
		}
	}
}
