//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// An abridged timeline keeps this many lines from its start and from its end.
const (
	timelineHead = 25
	timelineTail = 35
)

// reportFailures shrinks and prints each failure. The failures share the time for shrinking.
func (sim *simulation) reportFailures(ctx context.Context, failures []*failure) error {
	r := sim.newRunner()
	defer r.close()
	end := time.Now().Add(sim.shrink)
	for i, f := range failures {
		shrinkCtx, cancel := context.WithTimeout(ctx, time.Until(end)/time.Duration(len(failures)-i))
		note := sim.shrinkFailure(shrinkCtx, r, f)
		cancel()
		if err := sim.printFailure(f, note); err != nil {
			return err
		}
	}
	return nil
}

// shrinkFailure simplifies the scenario of f while the symptom and the verdict remain. It returns a note on how far it got.
func (sim *simulation) shrinkFailure(ctx context.Context, r *runner, f *failure) (note string) {
	var err error
	fails := func(s scenario.Scenario) bool {
		if err != nil || ctx.Err() != nil || sim.verdict(s, f.symptom) != f.verdict {
			return false
		}
		sim.console.progress("shrinking " + f.symptom + ": " + f.family.Format(f.scenario))
		var res result
		if res, err = r.run(ctx, s); len(findingsOf(res.Outcome, f.symptom)) == 0 {
			return false
		}
		f.scenario, f.outcome = s, res.Outcome
		return true
	}
	repeated := fails(f.scenario)
	if repeated {
		f.family.Shrink(f.scenario, fails)
	}
	switch {
	case ctx.Err() != nil && repeated:
		return "partly shrunk: see -shrink"
	case ctx.Err() != nil:
		return "not shrunk: see -shrink"
	case err != nil:
		return "not shrunk: " + err.Error()
	case !repeated:
		return "not shrunk: it did not fail again"
	}
	return "shrunk"
}

func findingsOf(o scenario.Outcome, symptom string) []scenario.Finding {
	return slices.DeleteFunc(slices.Clone(o.Findings), func(f scenario.Finding) bool { return f.Symptom != symptom })
}

func (sim *simulation) printFailure(f *failure, note string) error {
	head := []string{
		fmt.Sprintf("%s %s: %s", f.verdict, f.symptom, findingsOf(f.outcome, f.symptom)[0].Detail),
		fmt.Sprintf("  scenario: %s (%s)", f.family.FormatAll(f.scenario), note),
		fmt.Sprintf("  repeat:   make simulate SCENARIO='%s'", f.family.Format(f.scenario)),
	}
	file, err := sim.writeTimeline(fmt.Sprintf("%s-%s-%d", f.family.Name, f.symptom, f.scenario.Seed), slices.Concat(head, f.outcome.Timeline))
	sim.console.printf("")
	sim.console.printLines("", head)
	sim.console.printf("  timeline: %s", file)
	sim.console.printLines("    ", abridge(f.outcome.Timeline))
	return err
}

func (sim *simulation) writeTimeline(name string, lines []string) (file string, err error) {
	if err := os.MkdirAll(sim.outDir, 0o755); err != nil {
		return "", err
	}
	file = filepath.Join(sim.outDir, name+".txt")
	return file, os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}

func abridge(lines []string) []string {
	omitted := len(lines) - timelineHead - timelineTail
	if omitted <= 1 {
		return lines
	}
	return slices.Concat(lines[:timelineHead], []string{fmt.Sprintf("... %d lines omitted ...", omitted)}, lines[timelineHead+omitted:])
}
