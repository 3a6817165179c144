package run

import "math"

// A ratio is kzfast's cost divided by a peer's, as it is published.
type ratio struct {
	Mean      float64
	Low, High float64 `json:",omitempty"` // the 95% confidence interval; a single round has none
	Control   float64 `json:",omitempty"` // kzfast's cost divided by that of its copy; 0 without one
	Outcome   outcome
}

type outcome string

const (
	won        outcome = "win"
	tied       outcome = "tie"
	unresolved outcome = "unresolved"
	lost       outcome = "loss"
)

const (
	// equalWithin is how far from 1 the ratio of two equal costs may be. No smaller difference counts.
	equalWithin = 0.03
	// tiedWithin is how far from 1 the interval of a tie may reach.
	tiedWithin = 0.1
)

// ratioOf judges the ratios of at least one round. The ratios of the control may be missing.
func ratioOf(s, control series) ratio {
	round := func(f float64) float64 { return math.Round(1000*f) / 1000 }
	e := s.estimate()
	r := ratio{Mean: round(e.mean), Low: round(e.low), High: round(e.high)}
	if len(control) > 0 {
		r.Control = round(control.estimate().mean)
	}
	r.Outcome = r.judge()
	return r
}

// judge calls a ratio a win or a loss if its interval excludes 1, and if it is further from 1 than both equalWithin and
// its control. A tie needs evidence too: rounds that show neither a difference nor equality are unresolved.
func (r ratio) judge() outcome {
	low, high := r.Low, r.High
	if high == 0 {
		low, high = r.Mean, r.Mean
	}
	noise := equalWithin
	if r.Control > 0 {
		noise = max(noise, fromOne(r.Control))
	}
	differs := fromOne(r.Mean) > noise
	switch {
	case differs && high < 1:
		return won
	case differs && low > 1:
		return lost
	case max(fromOne(low), fromOne(high), noise) <= tiedWithin:
		return tied
	}
	return unresolved
}

// fromOne is the distance of a ratio from 1, to three places.
func fromOne(f float64) float64 { return math.Round(1000*math.Abs(f-1)) / 1000 }

func (r ratio) String() string {
	text := formatRatio(r.Mean) + "×"
	if r.Outcome == tied || r.Outcome == unresolved {
		text += ", " + string(r.Outcome)
	}
	return text
}
