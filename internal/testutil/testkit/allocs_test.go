package testkit

import (
	"testing"
	"testing/synctest"
	"time"
)

var allocated []byte

func TestAllocsPerRunOmitsOnlyPeriodicWork(t *testing.T) {
	for name, tt := range map[string]struct {
		callTime      time.Duration
		every, allocs int
		want          float64
	}{
		"once a second":         {100 * time.Millisecond, 10, 100, 0},
		"every slow call":       {time.Second, 1, 1, 1},
		"bursts in quick calls": {time.Millisecond, 50, 50, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls := 0
			got := AllocsPerRun(200, func() {
				time.Sleep(tt.callTime)
				if calls++; calls%tt.every == 0 {
					for range tt.allocs {
						allocated = make([]byte, 64)
					}
				}
			})
			if got != tt.want {
				t.Errorf("%s: got %v allocations, want %v", name, got, tt.want)
			}
		})
	}
}
