//go:build linux

package scenario

import (
	"maps"
	"slices"
)

// Shrink returns a scenario with the seed of s, in which no single value can move toward its dimension's first without
// losing the failure. It calls fails at most once for a scenario, and never for an excluded one.
func (f Family) Shrink(s Scenario, fails func(Scenario) bool) Scenario {
	tried := map[string]bool{}
	try := func(dimension, value string) bool {
		candidate := s
		candidate.Values = maps.Clone(s.Values)
		candidate.Values[dimension] = value
		key := f.Format(candidate)
		if _, excluded := f.Excluded(candidate); excluded || tried[key] {
			return false
		}
		tried[key] = true
		if !fails(candidate) {
			return false
		}
		s = candidate
		return true
	}
	// pass tries up to limit simpler values in each dimension.
	pass := func(limit int) (shrunk bool) {
		for _, d := range f.Dimensions {
			simpler := d.Values[:min(limit, slices.Index(d.Values, s.Get(d.Name)))]
			if slices.ContainsFunc(simpler, func(value string) bool { return try(d.Name, value) }) {
				shrunk = true
			}
		}
		return shrunk
	}
	// First values gain the most for one run, which matters if the caller runs out of time.
	for pass(1) || pass(maxValues) {
	}
	return s
}

// Complexity returns the number of dimensions in which s does not have the first value.
func (f Family) Complexity(s Scenario) (n int) {
	for _, d := range f.Dimensions {
		if s.Get(d.Name) != d.Values[0] {
			n++
		}
	}
	return n
}
