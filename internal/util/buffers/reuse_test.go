//go:build !race

package buffers

import "testing"

// A pool calibrates itself after 42,000 uses, by the lengths of the buffers that come back.
func TestMostlyEmptyBuffersAreStillReusedAfterCalibration(t *testing.T) {
	use := func() { Put(Append(Get(64<<10), []byte("a few bytes"))) }
	for range 100_000 {
		use()
	}
	if n := testing.AllocsPerRun(100, use); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}
