package testkit

import (
	"runtime"
	"slices"
	"time"
)

// disturbedPerSecond is how many calls may overlap with the work that a gateway or an engine does once a second.
const disturbedPerSecond = 3

// AllocsPerRun is [testing.AllocsPerRun] for a function that waits for a running gateway or engine. Their samplers
// allocate once a second, which adds up to an allocation per call if the machine is slow enough. The average therefore
// omits the costliest calls: a few for each full second that the measurement took, and at most half of all.
func AllocsPerRun(runs int, f func()) float64 {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	f()

	var stats runtime.MemStats
	counts, began := make([]uint64, runs), time.Now()
	runtime.ReadMemStats(&stats)
	for i := range counts {
		before := stats.Mallocs
		f()
		runtime.ReadMemStats(&stats)
		counts[i] = stats.Mallocs - before
	}
	kept := runs - min(disturbedPerSecond*int(time.Since(began)/time.Second), runs/2)
	slices.Sort(counts)
	var sum uint64
	for _, n := range counts[:kept] {
		sum += n
	}
	return float64(sum / uint64(kept))
}
