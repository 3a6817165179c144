// Package latency counts how long things took, for the histograms of the metrics.
package latency

import (
	"sort"
	"time"
)

// Bounds are the upper bounds of the buckets.
var Bounds = [...]time.Duration{
	500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond,
	25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second,
}

// GapScale stretches the buckets for durations of up to minutes, which are divided by it before they are counted.
const GapScale = 10

// Seconds gives Bounds in seconds.
func Seconds() (list []float64) {
	for _, b := range Bounds {
		list = append(list, b.Seconds())
	}
	return list
}

func bucket(t time.Duration) int {
	return sort.Search(len(Bounds), func(i int) bool { return t <= Bounds[i] })
}

// Times are counted by bucket, for one goroutine. The last count has those beyond all bounds.
type Times struct {
	Counts [len(Bounds) + 1]uint64
	Sum    time.Duration
}

// Observe counts a time.
func (d *Times) Observe(t time.Duration) {
	d.Counts[bucket(t)]++
	d.Sum += t
}

// Add sums up.
func (d *Times) Add(e *Times) {
	for i, n := range e.Counts {
		d.Counts[i] += n
	}
	d.Sum += e.Sum
}

// Quantile estimates the time that a part q of all did not exceed, 0 when there are none.
func (d *Times) Quantile(q float64) time.Duration {
	all := uint64(0)
	for _, n := range d.Counts {
		all += n
	}
	rank, below := q*float64(all), time.Duration(0)
	for i, bound := range Bounds {
		n := float64(d.Counts[i])
		if n > 0 && rank <= n {
			return below + time.Duration(float64(bound-below)*rank/n)
		}
		rank, below = rank-n, bound
	}
	if d.Counts[len(Bounds)] == 0 {
		return 0
	}
	return below
}
