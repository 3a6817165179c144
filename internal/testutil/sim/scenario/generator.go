//go:build linux

package scenario

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
)

// A Generator yields an endless sequence of scenarios that depends on nothing but its arguments. It covers all feasible pairs
// of values first, then all triples, and then goes on at random.
//
// Each scenario starts from a tuple that is still uncovered. The other dimensions follow in random order, and each takes the
// value that covers the most new tuples (the greedy method of AETG).
type Generator struct {
	space          *space
	rand           *rand.Rand
	pairs, triples *tuples
}

// NewGenerator returns a generator for those scenarios of f that match the filter.
func NewGenerator(f Family, seed uint64, filter Pattern) (*Generator, error) {
	if err := f.Validate(); err != nil {
		return nil, err
	}
	if err := f.CheckPattern(filter); err != nil {
		return nil, fmt.Errorf("filter %q: %w", filter, err)
	}
	s := newSpace(f, filter)
	if !s.feasible() {
		return nil, fmt.Errorf("filter %q: no scenario of %s matches", filter, f.Name)
	}
	name := fnv.New64a()
	name.Write([]byte(f.Name))
	r := rand.New(rand.NewPCG(seed, name.Sum64()))
	return &Generator{space: s, rand: r, pairs: newTuples(s, 2, r), triples: newTuples(s, 3, r)}, nil
}

// Next returns the next scenario, and counts its pairs and triples as covered.
func (g *Generator) Next() Scenario {
	chosen := g.pairs.nextUncovered()
	if chosen == nil {
		chosen = g.triples.nextUncovered()
	}
	dimensions := g.space.family.Dimensions
	for _, d := range g.rand.Perm(len(dimensions)) {
		if !slices.ContainsFunc(chosen, func(id int) bool { return g.space.values[id].dimension == d }) {
			chosen = append(chosen, g.bestValue(d, chosen))
		}
	}
	s := Scenario{Family: g.space.family.Name, Seed: g.rand.Uint64N(1e9), Values: map[string]string{}}
	for i, id := range chosen {
		v := g.space.values[id]
		s.Values[dimensions[v.dimension].Name] = dimensions[v.dimension].Values[v.index]
		for j, second := range chosen[:i] {
			g.pairs.cover(id, second)
			for _, third := range chosen[:j] {
				g.triples.cover(id, second, third)
			}
		}
	}
	return s
}

// bestValue returns the feasible value of a dimension that adds the most to the coverage. Chance decides between equals.
func (g *Generator) bestValue(dimension int, chosen []int) int {
	best, bestGain := -1, -1
	for _, i := range g.rand.Perm(len(g.space.family.Dimensions[dimension].Values)) {
		id := g.space.first[dimension] + i
		if gain := g.gain(id, chosen); gain > bestGain && g.space.feasible(append(chosen, id)...) {
			best, bestGain = id, gain
		}
	}
	return best
}

// gain rates the new tuples that a value forms with the chosen ones. One pair outweighs all triples.
func (g *Generator) gain(id int, chosen []int) (gain int) {
	for j, second := range chosen {
		if g.pairs.isUncovered(id, second) {
			gain += len(chosen) * len(chosen)
		}
		for _, third := range chosen[:j] {
			if g.triples.isUncovered(id, second, third) {
				gain++
			}
		}
	}
	return gain
}

// Pairs returns the coverage of pairs by the scenarios so far.
func (g *Generator) Pairs() Coverage { return g.pairs.Coverage }

// Triples returns the coverage of triples by the scenarios so far.
func (g *Generator) Triples() Coverage { return g.triples.Coverage }

// UncoveredPairs returns up to limit feasible pairs that no scenario has had yet.
func (g *Generator) UncoveredPairs(limit int) (pairs []Pattern) {
	for _, key := range g.pairs.queue {
		if len(pairs) < limit && g.pairs.uncovered[key] {
			ids := g.pairs.decode(key)
			pairs = append(pairs, Pattern(g.space.name(ids[0])+" "+g.space.name(ids[1])))
		}
	}
	return pairs
}
