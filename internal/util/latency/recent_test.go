package latency

import (
	"testing"
	"time"
)

func TestRecent(t *testing.T) {
	var r Recent
	now := time.Unix(1000, 0)
	for range 99 {
		r.Observe(now, time.Millisecond)
	}
	r.Observe(now, 4*time.Second)
	for after, want := range map[time.Duration][2]time.Duration{0: {time.Millisecond, 5 * time.Second}, 59 * time.Second: {time.Millisecond, 5 * time.Second}, 2 * time.Minute: {}} {
		var d Times
		r.Last(now.Add(after), &d)
		if got := [2]time.Duration{d.Quantile(.99), d.Quantile(1)}; got != want {
			t.Errorf("after %v: p99 and maximum %v, want %v", after, got, want)
		}
	}
	r.Observe(now.Add(70*time.Second), time.Millisecond)
	var d Times
	if r.Last(now.Add(70*time.Second), &d); d.Counts[1] != 1 || d.Counts[12] != 0 {
		t.Errorf("%v a minute later", d.Counts)
	}
}
