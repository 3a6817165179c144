//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// defaultRepeatCount is the number of scenarios of each family that -repeat generates without -count.
const defaultRepeatCount = 10

// A repetition measures how often scenarios have the same outcome when they run again.
type repetition struct {
	*simulation
	fresh, used     *runner
	inFresh, inUsed agreement
	failed          bool
}

// An agreement counts runs, and those that equal the first run of their scenario in some respect.
type agreement struct{ runs, symptoms, findings, timelines int }

func (sim *simulation) runRepeatedly(ctx context.Context) (failed bool, err error) {
	r := &repetition{simulation: sim, fresh: sim.newRunner(), used: sim.newRunner()}
	defer r.fresh.close()
	defer r.used.close()
	if sim.scenario != "" {
		err = r.repeatGiven(ctx)
	} else {
		err = r.repeatGenerated(ctx)
	}
	if r.inFresh.runs+r.inUsed.runs > 0 {
		sim.console.printf("fresh workers: %v\nused workers:  %v", r.inFresh, r.inUsed)
	}
	return r.failed, err
}

func (r *repetition) repeatGiven(ctx context.Context) error {
	f, s, err := scenario.Parse(r.families, r.scenario)
	if err != nil {
		return err
	}
	others, err := scenario.NewGenerator(f, r.seed, "")
	if err != nil {
		return err
	}
	return r.repeatScenario(ctx, f, s, others)
}

func (r *repetition) repeatGenerated(ctx context.Context) error {
	sources, err := r.newSources()
	if err != nil {
		return err
	}
	r.console.printf("seed %d", r.seed)
	count := r.count
	if count == 0 {
		count = defaultRepeatCount
	}
	for _, src := range sources {
		others, err := scenario.NewGenerator(src.Family, r.seed+1, scenario.Pattern(r.only))
		for i := 0; i < count && err == nil; i++ {
			err = r.repeatScenario(ctx, src.Family, src.next(), others)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// repeatScenario runs s in a fresh worker, and then alternately in a fresh one and in one that has run other scenarios.
func (r *repetition) repeatScenario(ctx context.Context, f scenario.Family, s scenario.Scenario, others *scenario.Generator) error {
	first, err := r.runFresh(ctx, s)
	if err != nil {
		return err
	}
	for _, finding := range firstOfEachSymptom(first.Outcome) {
		r.console.printf("%s %s | %s | %s", r.verdict(s, finding.Symptom), finding.Symptom, f.FormatAll(s), finding.Detail)
	}
	r.failed = r.failed || r.hasUnknown(s, first.Outcome)
	reported := false
	for i := range r.repeat {
		r.console.progress(fmt.Sprintf("run %d of %d: %s", i+1, r.repeat, f.Format(s)))
		again, counts, err := r.runAgain(ctx, s, others)
		if err != nil {
			return err
		}
		r.failed = r.failed || r.hasUnknown(s, again.Outcome)
		if !counts.add(first.Outcome, again.Outcome) && !reported {
			reported = true
			r.printDifference(f.Format(s), first.Outcome, again.Outcome)
		}
	}
	return nil
}

func (r *repetition) runFresh(ctx context.Context, s scenario.Scenario) (result, error) {
	defer r.fresh.close()
	return r.fresh.run(ctx, s)
}

func (r *repetition) runAgain(ctx context.Context, s scenario.Scenario, others *scenario.Generator) (res result, counts *agreement, err error) {
	if r.inFresh.runs < r.inUsed.runs {
		res, err = r.runFresh(ctx, s)
		return res, &r.inFresh, err
	}
	if _, err = r.used.run(ctx, others.Next()); err == nil {
		res, err = r.used.run(ctx, s)
	}
	return res, &r.inUsed, err
}

// printDifference prints the first line in which two outcomes differ.
func (r *repetition) printDifference(name string, first, again scenario.Outcome) {
	lines := func(o scenario.Outcome) []string {
		return append(slices.Clone(o.Timeline), fmt.Sprintf("(end) findings: %v", o.Findings))
	}
	a, b := lines(first), lines(again)
	i := 0
	for i < min(len(a), len(b))-1 && a[i] == b[i] {
		i++
	}
	r.console.printf("%s differs in line %d:\n  first: %s\n  again: %s", name, i+1, a[i], b[i])
}

// add counts a run, and reports whether it is identical to the first.
func (a *agreement) add(first, again scenario.Outcome) (identical bool) {
	a.runs++
	if slices.Equal(symptoms(first), symptoms(again)) {
		a.symptoms++
	}
	sameFindings, sameTimeline := slices.Equal(first.Findings, again.Findings), slices.Equal(first.Timeline, again.Timeline)
	if sameFindings {
		a.findings++
	}
	if sameTimeline {
		a.timelines++
	}
	return sameFindings && sameTimeline
}

func (a agreement) String() string {
	return fmt.Sprintf("%d runs; %d with the same symptoms, %d with identical findings, %d with an identical timeline",
		a.runs, a.symptoms, a.findings, a.timelines)
}

func symptoms(o scenario.Outcome) (names []string) {
	for _, f := range firstOfEachSymptom(o) {
		names = append(names, f.Symptom)
	}
	slices.Sort(names)
	return names
}
