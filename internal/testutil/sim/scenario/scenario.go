//go:build linux

package scenario

import (
	"fmt"
	"slices"
	"strings"
)

// A Family is a set of scenarios: one for each combination of values and each seed.
type Family struct {
	Name       string
	Dimensions []Dimension
	Exclusions []Exclusion

	// Run plays a scenario, and applies the oracles. Its outcome depends on nothing but s.
	Run func(s Scenario) Outcome
}

// A Dimension is one way in which scenarios differ. The first value is the simplest: shrinking moves toward it.
// Names and values consist of lowercase letters, digits, dots and hyphens.
type Dimension struct {
	Name   string
	Values []string
}

// An Exclusion leaves out the scenarios that match a pattern.
type Exclusion struct {
	When   Pattern
	Reason string
}

// A Scenario has one value for each dimension of its family. The seed decides all that the values leave open.
type Scenario struct {
	Family string
	Seed   uint64
	Values map[string]string
}

// Get returns the value of a dimension. It panics if the family has no such dimension.
func (s Scenario) Get(dimension string) string {
	value, ok := s.Values[dimension]
	if !ok {
		panic(fmt.Sprintf("the family %s has no dimension %q", s.Family, dimension))
	}
	return value
}

// Is reports whether a dimension has one of the given values.
func (s Scenario) Is(dimension string, values ...string) bool {
	return slices.Contains(values, s.Get(dimension))
}

// A Pattern is a list of conditions that must all hold, such as "path=tunnel,relay event!=none". The empty pattern matches everything.
type Pattern string

// Matches reports whether values meet every condition. A condition on a dimension without a value is not met.
func (p Pattern) Matches(values map[string]string) bool {
	for c := range strings.FieldsSeq(string(p)) {
		dimension, listed, negated := parseCondition(c)
		if value, ok := values[dimension]; !ok || slices.Contains(listed, value) == negated {
			return false
		}
	}
	return true
}

func parseCondition(c string) (dimension string, values []string, negated bool) {
	dimension, list, _ := strings.Cut(c, "=")
	dimension, negated = strings.CutSuffix(dimension, "!")
	return dimension, strings.Split(list, ","), negated
}

// An Outcome is what the oracles have found in a scenario.
type Outcome struct {
	Findings []Finding
	Timeline []string

	// Excused and Counted have the names that Excuse and Count have recorded, each once.
	Excused, Counted []string
}

// Add appends the outcome of another world, such as a control, under a heading.
func (o *Outcome) Add(heading string, other Outcome) {
	o.Findings = append(o.Findings, other.Findings...)
	o.Timeline = append(append(o.Timeline, "-- "+heading), other.Timeline...)
	o.Excused = appendMissing(o.Excused, other.Excused...)
	o.Counted = appendMissing(o.Counted, other.Counted...)
}

// Excuse records that a named exception has applied: without it, an oracle would have had a finding.
// The summary of a search says in how many scenarios each exception has applied.
func (o *Outcome) Excuse(name string) { o.Excused = appendMissing(o.Excused, name) }

// Count records any other fact for which the summary of a search gives the number of scenarios.
func (o *Outcome) Count(name string) { o.Counted = appendMissing(o.Counted, name) }

func appendMissing(list []string, names ...string) []string {
	for _, name := range names {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

// Failf adds a finding.
func (o *Outcome) Failf(symptom, format string, args ...any) {
	o.Findings = append(o.Findings, Finding{symptom, fmt.Sprintf(format, args...)})
}

// A Finding is one violation of an oracle.
type Finding struct {
	Symptom string // a fixed name, such as "false-success", by which shrinking and the list of known faults recognize it
	Detail  string // one sentence, with the figures
}
