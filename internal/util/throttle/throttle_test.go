package throttle

import (
	"fmt"
	"testing"
	"time"
)

var start = time.Unix(1e9, 0)

func TestAllowsABurstInEachInterval(t *testing.T) {
	var th Throttle
	for i, c := range []struct {
		key        string
		after      time.Duration
		suppressed int
		ok         bool
	}{
		{"a", 0, 0, true}, {"a", 0, 0, true}, {"a", 0, 0, false}, {"b", 0, 0, true}, {"a", 999 * time.Millisecond, 0, false},
		{"a", time.Second, 2, true}, {"a", time.Second, 0, true}, {"a", time.Second, 0, false},
	} {
		if suppressed, ok := th.Allow(c.key, 2, time.Second, start.Add(c.after)); suppressed != c.suppressed || ok != c.ok {
			t.Errorf("event %d: %d suppressed, allowed %v; want %+v", i, suppressed, ok, c)
		}
	}
	if th.Reset("a"); !th.First("a", start.Add(time.Second)) {
		t.Error("suppressed after Reset")
	}
}

// Many different keys neither grow the table nor flood the log, and the throttle recovers when they stop.
func TestKeysAreBounded(t *testing.T) {
	var th Throttle
	allowed := 0
	for i := range 3 * MaxKeys {
		if th.First(fmt.Sprint(i), start) {
			allowed++
		}
	}
	if allowed != MaxKeys || len(th.windows) != MaxKeys {
		t.Errorf("%d events allowed, %d keys tracked", allowed, len(th.windows))
	}
	if !th.First("new", start.Add(time.Minute)) || len(th.windows) != 1 {
		t.Errorf("a minute later: %d keys tracked", len(th.windows))
	}
}
