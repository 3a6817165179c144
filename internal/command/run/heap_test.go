package run

import (
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"
)

// What a burst has left behind is collected once, and not before the process is at rest.
func TestGivesBackAtRest(t *testing.T) {
	collected := func() uint64 {
		s := []metrics.Sample{{Name: "/gc/cycles/forced:gc-cycles"}}
		metrics.Read(s)
		return s[0].Value.Uint64()
	}
	var burst []byte
	allocate := func() { burst = make([]byte, 4*worthBytes) }
	synctest.Test(t, func(t *testing.T) {
		done := make(chan struct{})
		go giveBackAtRest(done)
		defer close(done)
		time.Sleep(restPeriod / 2)
		before := collected()
		for range 3 {
			allocate()
			time.Sleep(restPeriod)
		}
		if n := collected() - before; n != 0 {
			t.Errorf("%d collections at work", n)
		}
		time.Sleep(10 * restPeriod)
		if n := collected() - before; n != 1 {
			t.Errorf("%d collections at rest, want 1", n)
		}
	})
	_ = burst
}
