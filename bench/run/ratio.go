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
	unresolved
	lost
)

// tiedWithin is how far from 1 both quartiles of a tie may be. Ratios vary by about as much between runs.
const tiedWithin = 0.1

// outcome judges a ratio by its quartiles. Even two identical servers differ by equalWithin, so a win or a loss needs both
// quartiles beyond that. A tie needs evidence too: rounds that show neither a difference nor equality are unresolved.
func (r ratio) outcome() outcome {
	switch {
	case r.High < 1-equalWithin:
		return won
	case r.Low > 1+equalWithin:
		return lost
	case r.Low >= 1-tiedWithin && r.High <= 1+tiedWithin:
		return tied
	}
	return unresolved
}

func (r ratio) String() string {
	notes := [lost + 1]string{tied: ", tie", unresolved: ", unresolved"}
	return formatRatio(r.Median) + "×" + notes[r.outcome()]
}
