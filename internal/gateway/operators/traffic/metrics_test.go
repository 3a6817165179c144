package traffic

import (
	"testing"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/session"
)

// The counts of the loops fit the buckets that Prometheus is told.
func TestBucketsAgree(t *testing.T) {
	for i, d := range session.LifetimeBounds {
		if metrics.Lifetimes[i] != d.Seconds() {
			t.Errorf("lifetime %d: %v, %v", i, metrics.Lifetimes[i], d)
		}
	}
	for class, want := range map[int]int{0: 0, 6: 0, 7: 1, 20: 14, 21: 15, 31: 15, session.NumSizes - 1: 0} {
		if got := sizeBucket(class); got != want {
			t.Errorf("size class %d is in bucket %d, want %d", class, got, want)
		}
	}
}
