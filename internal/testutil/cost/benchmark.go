package cost

import (
	"math"
	"testing"
	"time"
)

// MaxRatio is how many times the CPU time of an ordinary input another input of the same size may take.
const MaxRatio = 20

// Benchmark runs an ordinary and a hostile input of size bytes in turn. It reports the ratio of their times, and fails
// if that exceeds [MaxRatio]. The fastest run of each counts, since other processes can only add to a time.
func Benchmark(b *testing.B, size int, ordinary, hostile func()) {
	b.Helper()
	fastest := [2]time.Duration{math.MaxInt64, math.MaxInt64}
	for b.Loop() {
		for i, run := range []func(){ordinary, hostile} {
			start := time.Now()
			run()
			fastest[i] = min(fastest[i], time.Since(start))
		}
	}
	ratio := float64(fastest[1]) / float64(fastest[0])
	b.ReportMetric(float64(fastest[1].Nanoseconds()), "ns/op")
	b.ReportMetric(float64(size), "bytes")
	b.ReportMetric(ratio, "x-ordinary")
	if ratio > MaxRatio {
		b.Errorf("%d bytes took %v, %.0f times the %v of an ordinary input; limit %d times", size, fastest[1], ratio, fastest[0], MaxRatio)
	}
}
