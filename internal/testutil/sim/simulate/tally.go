//go:build linux

package main

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

const (
	verdictFail = "FAIL"

	// minForPattern is the number of scenarios from which their common values are more than chance.
	minForPattern = 5
)

// A tally sorts the findings of a search into known faults and failures. All its counts are numbers of scenarios.
type tally struct {
	*simulation
	failed    int // with a finding that is not on the list
	explained int // with findings that are all on the list
	rows      map[string]int
	matched   map[int]bool // by line of the list
	failures  []*failure
}

// A failure stands for all scenarios of a family with the same symptom and the same verdict.
type failure struct {
	family           scenario.Family
	symptom, verdict string
	count            int
	values           map[[2]string]bool // the dimensions and values of those scenarios

	// The simplest of them.
	scenario scenario.Scenario
	outcome  scenario.Outcome
}

func newTally(sim *simulation) *tally {
	return &tally{simulation: sim, rows: map[string]int{}, matched: map[int]bool{}}
}

// verdict returns verdictFail, or the rows that explain a symptom, as in "known(endings-1.2)".
func (sim *simulation) verdict(s scenario.Scenario, symptom string) string {
	if rows := sim.known.Match(s, symptom).Rows(); rows != nil {
		return "known(" + strings.Join(rows, ",") + ")"
	}
	return verdictFail
}

func (sim *simulation) hasUnknown(s scenario.Scenario, o scenario.Outcome) bool {
	return slices.ContainsFunc(o.Findings, func(f scenario.Finding) bool { return sim.verdict(s, f.Symptom) == verdictFail })
}

func (t *tally) add(family scenario.Family, s scenario.Scenario, o scenario.Outcome) {
	if t.hasUnknown(s, o) {
		t.failed++
	} else if len(o.Findings) > 0 {
		t.explained++
	}
	var matches scenario.Known
	for _, finding := range firstOfEachSymptom(o) {
		matches = append(matches, t.known.Match(s, finding.Symptom)...)
		verdict := t.verdict(s, finding.Symptom)
		if verdict != verdictFail && !t.showKnown {
			continue
		}
		f := t.failure(family, finding.Symptom, verdict)
		f.add(s, o)
		if t.list || f.count == 1 {
			t.console.printf("%s %s | %s | %s", verdict, finding.Symptom, family.FormatAll(s), strings.ReplaceAll(finding.Detail, "\n", " "))
		}
	}
	for _, fault := range matches {
		t.matched[fault.Line] = true
	}
	for _, row := range matches.Rows() {
		t.rows[row]++
	}
}

func firstOfEachSymptom(o scenario.Outcome) (findings []scenario.Finding) {
	seen := map[string]bool{}
	for _, f := range o.Findings {
		if !seen[f.Symptom] {
			seen[f.Symptom] = true
			findings = append(findings, f)
		}
	}
	return findings
}

func (t *tally) failure(family scenario.Family, symptom, verdict string) *failure {
	for _, f := range t.failures {
		if f.family.Name == family.Name && f.symptom == symptom && f.verdict == verdict {
			return f
		}
	}
	f := &failure{family: family, symptom: symptom, verdict: verdict, values: map[[2]string]bool{}}
	t.failures = append(t.failures, f)
	return f
}

// printKnown prints how often each row of the given families was found, and with -stale their lines that never matched.
func (t *tally) printKnown(families []string) {
	relevant := slices.DeleteFunc(slices.Clone(t.known), func(k scenario.KnownFault) bool { return !slices.Contains(families, k.Family) })
	if len(relevant) == 0 {
		return
	}
	t.console.printf("\nknown faults: %d of %d rows found", len(t.rows), len(relevant.Rows()))
	for _, row := range relevant.Rows() {
		if t.rows[row] > 0 || t.stale {
			t.console.printf("  %6d  %s", t.rows[row], row)
		}
	}
	for _, k := range relevant {
		if t.stale && !t.matched[k.Line] {
			t.console.printf("  never matched: line %d: %s | %s | %s | %s", k.Line, k.Row, k.Family, strings.Join(k.Symptoms, ","), k.When)
		}
	}
}

func (t *tally) printFailures() {
	if len(t.failures) > 0 {
		t.console.printf("\nfindings:")
	}
	for _, f := range t.failures {
		common := ""
		if p := f.commonPattern(); p != "" && f.count >= minForPattern {
			common = "; all match: " + string(p)
		}
		t.console.printf("  %6d  %s %s in %s%s", f.count, f.verdict, f.symptom, f.family.Name, common)
	}
}

func (f *failure) add(s scenario.Scenario, o scenario.Outcome) {
	if f.count++; f.count == 1 || f.family.Complexity(s) < f.family.Complexity(f.scenario) {
		f.scenario, f.outcome = s, o
	}
	for dimension, value := range s.Values {
		f.values[[2]string{dimension, value}] = true
	}
}

// commonPattern returns the narrowest pattern that matches all scenarios of the failure.
func (f *failure) commonPattern() scenario.Pattern {
	var conditions []string
	for _, d := range f.family.Dimensions {
		var seen, unseen []string
		for _, value := range d.Values {
			if f.values[[2]string{d.Name, value}] {
				seen = append(seen, value)
			} else {
				unseen = append(unseen, value)
			}
		}
		if len(seen) <= len(unseen) {
			conditions = append(conditions, d.Name+"="+strings.Join(seen, ","))
		} else if unseen != nil {
			conditions = append(conditions, d.Name+"!="+strings.Join(unseen, ","))
		}
	}
	return scenario.Pattern(strings.Join(conditions, " "))
}
