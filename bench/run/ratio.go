package run

import "math"

// A ratio is kzfast's cost divided by a peer's: the median of the rounds and their quartiles, rounded as they are printed.
type ratio struct{ Low, Median, High float64 }

// ratioOf summarizes the ratios of at least one round.
func ratioOf(s series) ratio {
	at := func(q float64) float64 { return math.Round(100*quantile(s.sorted(), q)) / 100 }
	return ratio{at(0.25), at(0.5), at(0.75)}
}

type outcome int

const (
	won outcome = iota
	tied
	lost
)

// outcome calls a tie what the noise cannot tell apart. Rounds vary, and even two identical servers differ by equalWithin,
// so a win or a loss needs both quartiles beyond that.
func (r ratio) outcome() outcome {
	switch {
	case r.High < 1-equalWithin:
		return won
	case r.Low > 1+equalWithin:
		return lost
	}
	return tied
}

func (r ratio) String() string {
	if r.outcome() == tied {
		return formatRatio(r.Median) + "×, tie"
	}
	return formatRatio(r.Median) + "×"
}
