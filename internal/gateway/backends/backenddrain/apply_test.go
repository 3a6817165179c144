package backenddrain

import (
	"testing"
	"time"
)

func TestLastRequestsOfPinnedSessionsHaveTimeToFinish(t *testing.T) {
	for length, want := range map[time.Duration]time.Duration{
		time.Second: time.Second / 2, 10 * time.Second: 2 * time.Second, time.Minute: 6 * time.Second, time.Hour: 30 * time.Second,
	} {
		o := order{Version: 1, Until: 1 + length.Nanoseconds()}
		if got := o.deadline().Sub(o.pinsEnd()); got != want {
			t.Errorf("a drain of %v leaves them %v, want %v", length, got, want)
		}
	}
}
