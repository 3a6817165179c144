//go:build linux

package scenario

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// randomFamily returns a valid family whose exclusions often rule out more together than each does alone.
func randomFamily(r *rand.Rand, sizes []int, exclusions int) Family {
	f := Family{Name: "random", Run: func(Scenario) Outcome { return Outcome{} }}
	for i, size := range sizes {
		d := Dimension{Name: fmt.Sprint("d", i)}
		for v := range size {
			d.Values = append(d.Values, fmt.Sprint("v", v))
		}
		f.Dimensions = append(f.Dimensions, d)
	}
	for range exclusions {
		stricter := f
		stricter.Exclusions = append(slices.Clone(f.Exclusions), Exclusion{randomPattern(r, f, 2+r.IntN(2)), "random"})
		if stricter.Validate() == nil {
			f = stricter
		}
	}
	return f
}

func smallFamily(r *rand.Rand) Family {
	sizes := make([]int, 1+r.IntN(5))
	for i := range sizes {
		sizes[i] = 1 + r.IntN(4)
	}
	return randomFamily(r, sizes, r.IntN(8))
}

func randomPattern(r *rand.Rand, f Family, conditions int) (p Pattern) {
	for range conditions {
		d := f.Dimensions[r.IntN(len(f.Dimensions))]
		operator := []string{"=", "=", "!="}[r.IntN(3)]
		p += Pattern(" " + d.Name + operator + d.Values[r.IntN(len(d.Values))] + "," + d.Values[r.IntN(len(d.Values))])
	}
	return p
}

// allScenarios enumerates a family by brute force.
func allScenarios(f Family, filter Pattern) []Scenario {
	all := []Scenario{{Family: f.Name, Values: map[string]string{}}}
	for _, d := range f.Dimensions {
		var longer []Scenario
		for _, s := range all {
			for _, value := range d.Values {
				s.Values = maps.Clone(s.Values)
				s.Values[d.Name] = value
				longer = append(longer, s)
			}
		}
		all = longer
	}
	return slices.DeleteFunc(all, func(s Scenario) bool {
		_, excluded := f.Excluded(s)
		return excluded || !filter.Matches(s.Values)
	})
}

type tupleSets struct{ pairs, triples map[Pattern]bool }

func newTupleSets(f Family, scenarios ...Scenario) tupleSets {
	t := tupleSets{map[Pattern]bool{}, map[Pattern]bool{}}
	for _, s := range scenarios {
		t.add(f, s)
	}
	return t
}

func (t tupleSets) add(f Family, s Scenario) {
	values := strings.Fields(f.FormatAll(s))[2:]
	for i, c := range values {
		for j, b := range values[:i] {
			t.pairs[Pattern(b+" "+c)] = true
			for _, a := range values[:j] {
				t.triples[Pattern(a+" "+b+" "+c)] = true
			}
		}
	}
}

func TestGeneratorAgreesWithBruteForce(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		f := smallFamily(r)
		filter := randomPattern(r, f, r.IntN(3))
		all := allScenarios(f, filter)
		g, err := NewGenerator(f, seed, filter)
		if (err != nil) != (len(all) == 0) {
			t.Fatalf("seed %d: %d scenarios exist, and the error is %v", seed, len(all), err)
		}
		if err == nil {
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { checkGenerator(t, g, f, filter, newTupleSets(f, all...)) })
		}
	}
}

func checkGenerator(t *testing.T, g *Generator, f Family, filter Pattern, feasible tupleSets) {
	seen := newTupleSets(f)
	for extra := 0; extra < 5; {
		pairs, triples := g.Pairs(), g.Triples()
		s := g.Next()
		if _, excluded := f.Excluded(s); excluded || !filter.Matches(s.Values) {
			t.Fatalf("%s is excluded or does not match %q", f.FormatAll(s), filter)
		}
		if _, parsed, err := Parse([]Family{f}, f.Format(s)); err != nil || f.FormatAll(parsed) != f.FormatAll(s) {
			t.Fatalf("%s is parsed as %v, %v", f.FormatAll(s), parsed, err)
		}
		seen.add(f, s)
		if g.Pairs() != (Coverage{len(seen.pairs), len(feasible.pairs)}) || g.Triples() != (Coverage{len(seen.triples), len(feasible.triples)}) {
			t.Fatalf("pairs %v and triples %v, want %d of %d and %d of %d",
				g.Pairs(), g.Triples(), len(seen.pairs), len(feasible.pairs), len(seen.triples), len(feasible.triples))
		}
		if !pairs.Complete() && pairs == g.Pairs() || !triples.Complete() && triples == g.Triples() {
			t.Fatalf("%s adds nothing to pairs %v or triples %v", f.FormatAll(s), pairs, triples)
		}
		uncovered := g.UncoveredPairs(1000)
		if len(uncovered) != len(feasible.pairs)-len(seen.pairs) || slices.ContainsFunc(uncovered, func(p Pattern) bool { return seen.pairs[p] || !feasible.pairs[p] }) {
			t.Fatalf("uncovered pairs %q, with coverage %v", uncovered, g.Pairs())
		}
		if pairs.Complete() && triples.Complete() {
			extra++
		}
	}
}

func largeFamily() Family {
	return randomFamily(rand.New(rand.NewPCG(1, 0)), slices.Repeat([]int{12}, 12), 30)
}

func TestGeneratorCoversPairsEarly(t *testing.T) {
	g, err := NewGenerator(randomFamily(nil, slices.Repeat([]int{12}, 12), 0), 1, "")
	if err != nil {
		t.Fatal(err)
	}
	// Two dimensions alone need 144 scenarios. Random ones need about 1,400.
	for range 300 {
		g.Next()
	}
	if !g.Pairs().Complete() {
		t.Errorf("300 scenarios cover %v pairs", g.Pairs())
	}
}

// A fixed seed must select the same sample on every machine, and with every version of Go.
func TestGeneratorIsStable(t *testing.T) {
	f := toyFamily()
	g, err := NewGenerator(f, 1, "")
	if err != nil {
		t.Fatal(err)
	}
	for range 50 {
		g.Next()
	}
	if got, want := f.Format(g.Next()), "toy 888965856 path=tunnel event=reload tls=on"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShrinkEndsAtALocalMinimum(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		f := smallFamily(r)
		cause := randomPattern(r, f, r.IntN(3))
		failing := allScenarios(f, cause)
		if len(failing) == 0 {
			continue
		}
		runs := map[string]int{}
		shrunk := f.Shrink(failing[r.IntN(len(failing))], func(s Scenario) bool {
			runs[f.Format(s)]++
			if _, excluded := f.Excluded(s); excluded || runs[f.Format(s)] > 1 {
				t.Errorf("seed %d: %s is excluded or runs twice", seed, f.Format(s))
			}
			return cause.Matches(s.Values)
		})
		if !cause.Matches(shrunk.Values) {
			t.Errorf("seed %d: %s does not match %q", seed, f.Format(shrunk), cause)
		}
		for _, s := range failing {
			differing := slices.DeleteFunc(f.dimensionNames(), func(d string) bool { return s.Get(d) == shrunk.Get(d) })
			if len(differing) == 1 && s.Get(differing[0]) < shrunk.Get(differing[0]) {
				t.Errorf("seed %d: %s is simpler than %s", seed, f.Format(s), f.Format(shrunk))
			}
		}
	}
}

func BenchmarkNewGenerator(b *testing.B) {
	f := largeFamily()
	for b.Loop() {
		NewGenerator(f, 1, "")
	}
}

func BenchmarkNext(b *testing.B) {
	g, _ := NewGenerator(largeFamily(), 1, "")
	b.ReportAllocs()
	for b.Loop() {
		g.Next()
	}
}
