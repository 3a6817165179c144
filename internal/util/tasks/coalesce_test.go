package tasks

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAfterFiresAtMultiplesOfThePeriod(t *testing.T) {
	const ms = time.Millisecond
	for _, tc := range []struct{ at, period, want time.Duration }{
		{0, time.Second, time.Second},
		{300 * ms, time.Second, time.Second},
		{300 * ms, 250 * ms, 500 * ms},
		{800 * ms, 250 * ms, time.Second},
		{999 * ms, time.Second, 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) { // its clock starts at midnight
			midnight := time.Now()
			<-time.After(tc.at)
			if got := (<-AfterAligned(tc.period)).Sub(midnight); got != tc.want {
				t.Errorf("a period of %v, asked for at %v, ends at %v, want %v", tc.period, tc.at, got, tc.want)
			}
		})
	}
}

func TestSignalsMergeWithoutBlocking(t *testing.T) {
	c := make(chan struct{}, 1)
	Signal(c)
	Signal(c)
	Signal(nil)
	if got := len(c); got != 1 {
		t.Errorf("%d signals are pending, want 1", got)
	}
}
