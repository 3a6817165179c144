package run

import (
	"fmt"
	"math"
)

// An estimate is the geometric mean of the rounds with its 95% confidence interval. Each round has new processes, so the
// rounds are independent, which the turns within one are not. A single round has no interval: both bounds are then 0.
type estimate struct{ mean, low, high float64 }

// estimate applies Student's t to the logarithms of s, which must not be empty.
func (s series) estimate() estimate {
	const least = 1e-9 // A server's memory may not grow at all, and 0 has no logarithm.
	n := float64(len(s))
	var mean, squares float64
	for _, f := range s.sorted() {
		mean += math.Log(max(f, least)) / n
	}
	if len(s) == 1 {
		return estimate{mean: math.Exp(mean)}
	}
	for _, f := range s.sorted() {
		deviation := math.Log(max(f, least)) - mean
		squares += deviation * deviation
	}
	margin := studentT(len(s)-1) * math.Sqrt(squares/(n-1)/n)
	return estimate{math.Exp(mean), math.Exp(mean - margin), math.Exp(mean + margin)}
}

// studentT is the 97.5th percentile of Student's distribution. Beyond the table, it is right to half a percent.
func studentT(degrees int) float64 {
	table := []float64{12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228}
	if degrees <= len(table) {
		return table[degrees-1]
	}
	return 1.96 + 2.6/float64(degrees)
}

func (e estimate) hasInterval() bool { return e.high > 0 }

// String formats a ratio.
func (e estimate) String() string {
	if !e.hasInterval() {
		return fmt.Sprintf("%.3f×", e.mean)
	}
	return fmt.Sprintf("%.3f× (%.3f–%.3f)", e.mean, e.low, e.high)
}
