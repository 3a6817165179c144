package latency

import (
	"testing"
	"time"
)

func TestHistogram(t *testing.T) {
	var h Histogram
	for _, d := range []time.Duration{0, 500 * time.Microsecond, 501 * time.Microsecond, 10 * time.Second, time.Minute} {
		h.Add(d)
	}
	counts, sum := h.Read()
	if len(counts) != len(Bounds)+1 || counts[0] != 2 || counts[1] != 1 || counts[13] != 1 || counts[14] != 1 || sum != 70.001001 {
		t.Errorf("got %v, sum %v", counts, sum)
	}
	var next Histogram
	next.Add(time.Second)
	next.Continue(h.Encode())
	if counts, sum := next.Read(); counts[0] != 2 || counts[10] != 1 || counts[14] != 1 || sum != 71.001001 {
		t.Errorf("the new process has %v, sum %v", counts, sum)
	}
	next.Continue(nil)
}
