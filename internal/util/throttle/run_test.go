package throttle

import (
	"testing"
	"time"
)

func TestFirstOfRunWaitsForAQuietMinute(t *testing.T) {
	var th Throttle
	now := time.Now()
	for i, c := range []struct {
		pause time.Duration
		want  bool
	}{{0, true}, {40 * time.Second, false}, {40 * time.Second, false}, {time.Minute, true}} {
		now = now.Add(c.pause)
		if got := th.FirstOfRun("key", now); got != c.want {
			t.Errorf("event %d passes: %v, want %v", i, got, c.want)
		}
	}
}
