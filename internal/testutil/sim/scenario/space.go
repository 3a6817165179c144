//go:build linux

package scenario

import (
	"slices"
	"strings"
)

// A space decides which combinations of values occur in some scenario. It numbers the values of all dimensions consecutively.
// Exclusions can rule out a pair together that none of them rules out alone, so the answer needs a search.
type space struct {
	family     Family
	values     []value       // by ID
	first      []int         // the ID of each dimension's first value
	allowed    []valueSet    // by dimension: the values that the filter leaves
	exclusions [][]condition // each excludes the scenarios that meet all of its conditions
}

type value struct{ dimension, index int }

// A valueSet has a bit for each value of one dimension.
type valueSet uint64

type condition struct {
	dimension int
	values    valueSet
}

func newSpace(f Family, filter Pattern) *space {
	s := &space{family: f}
	for d, dimension := range f.Dimensions {
		s.first = append(s.first, len(s.values))
		s.allowed = append(s.allowed, 1<<len(dimension.Values)-1)
		for i := range dimension.Values {
			s.values = append(s.values, value{d, i})
		}
	}
	for _, c := range s.compile(filter) {
		s.allowed[c.dimension] &= c.values
	}
	for _, e := range f.Exclusions {
		s.exclusions = append(s.exclusions, s.compile(e.When))
	}
	return s
}

func (s *space) compile(p Pattern) (conditions []condition) {
	for text := range strings.FieldsSeq(string(p)) {
		name, listed, negated := parseCondition(text)
		c := condition{dimension: slices.Index(s.family.dimensionNames(), name)}
		for i, v := range s.family.Dimensions[c.dimension].Values {
			if slices.Contains(listed, v) != negated {
				c.values |= 1 << i
			}
		}
		conditions = append(conditions, c)
	}
	return conditions
}

// feasible reports whether some scenario has all the given values.
func (s *space) feasible(ids ...int) bool {
	domains := append(make([]valueSet, 0, 32), s.allowed...)
	for _, id := range ids {
		v := s.values[id]
		domains[v.dimension] &= 1 << v.index
	}
	return !slices.Contains(domains, 0) && avoidable(s.exclusions, domains)
}

// avoidable reports whether a value can be taken from each domain such that no exclusion matches.
func avoidable(exclusions [][]condition, domains []valueSet) bool {
	// The exclusion with the fewest ways out comes first, which keeps the search narrow.
	var tightest []condition
	fewest := -1
	for _, e := range exclusions {
		if n, possible := undecided(e, domains); possible && (fewest < 0 || n < fewest) {
			tightest, fewest = e, n
		}
	}
	if fewest < 0 {
		return true
	}
	for _, c := range tightest {
		before := domains[c.dimension]
		domains[c.dimension] &^= c.values
		ok := domains[c.dimension] != 0 && avoidable(exclusions, domains)
		domains[c.dimension] = before
		if ok {
			return true
		}
	}
	return false
}

// undecided counts the conditions of an exclusion that can still fail, and reports whether each can still hold.
func undecided(exclusion []condition, domains []valueSet) (n int, possible bool) {
	for _, c := range exclusion {
		if domains[c.dimension]&c.values == 0 {
			return 0, false
		}
		if domains[c.dimension]&^c.values != 0 {
			n++
		}
	}
	return n, true
}

// name returns a value as "dimension=value".
func (s *space) name(id int) string {
	v := s.values[id]
	d := s.family.Dimensions[v.dimension]
	return d.Name + "=" + d.Values[v.index]
}

// later returns the ID of the first value in a later dimension than that of id, or the number of values.
func (s *space) later(id int) int {
	d := s.values[id].dimension
	return s.first[d] + len(s.family.Dimensions[d].Values)
}
