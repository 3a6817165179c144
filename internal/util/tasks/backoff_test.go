package tasks

import (
	"math"
	"testing"
	"time"
)

func TestExponential(t *testing.T) {
	for n, want := range map[int]time.Duration{
		-1: time.Second, 0: time.Second, 1: 2 * time.Second, 5: 32 * time.Second, 6: time.Minute, 40: time.Minute, math.MaxInt: time.Minute,
	} {
		if got := Backoff(time.Second, time.Minute, n); got != want {
			t.Errorf("after %d retries: %v, want %v", n, got, want)
		}
	}
}
