//go:build linux

package main

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// A source is a selected family, with its generator and its statistics.
type source struct {
	scenario.Family
	generator *scenario.Generator

	started, finished int
	elapsed, cpu      time.Duration // sums over the finished scenarios
	slowest           scenario.Scenario
	slowestCPU        time.Duration
	excused, counted  nameCounts
}

// selectFamilies returns the families that -family names.
func (sim *simulation) selectFamilies() (selected []scenario.Family, err error) {
	if sim.family == "all" {
		return sim.families, nil
	}
	for _, name := range slices.Compact(slices.Sorted(strings.SplitSeq(sim.family, ","))) {
		f, err := scenario.Find(sim.families, name)
		if err != nil {
			return nil, err
		}
		selected = append(selected, f)
	}
	return selected, nil
}

// newSources returns a source for each selected family. Of all families, it takes those that the filter applies to.
func (sim *simulation) newSources() (sources []*source, err error) {
	selected, err := sim.selectFamilies()
	if err != nil {
		return nil, err
	}
	errs := []error{errors.New("nothing to run")}
	for _, f := range selected {
		g, err := scenario.NewGenerator(f, sim.seed, scenario.Pattern(sim.only))
		switch {
		case err == nil:
			sources = append(sources, &source{Family: f, generator: g})
		case sim.family == "all":
			errs = append(errs, err)
		default:
			return nil, err
		}
	}
	if sources == nil {
		return nil, errors.Join(errs...)
	}
	return sources, nil
}

func (sim *simulation) describeFamilies() error {
	selected, err := sim.selectFamilies()
	for _, f := range selected {
		sim.console.printf("%s", f.Name)
		for _, d := range f.Dimensions {
			sim.console.printf("  %s: %s", d.Name, strings.Join(d.Values, " "))
		}
		for _, e := range f.Exclusions {
			sim.console.printf("  excluded: %s (%s)", e.When, e.Reason)
		}
	}
	return err
}

func (src *source) next() scenario.Scenario {
	src.started++
	return src.generator.Next()
}

func (src *source) record(s scenario.Scenario, o scenario.Outcome, elapsed, cpu time.Duration) {
	src.finished++
	src.excused.add(o.Excused)
	src.counted.add(o.Counted)
	src.elapsed += elapsed
	src.cpu += cpu
	if cpu >= src.slowestCPU {
		src.slowest, src.slowestCPU = s, cpu
	}
}

// timeUsed estimates the real time of all started scenarios, including those that still run.
func (src *source) timeUsed() time.Duration {
	if src.finished == 0 {
		return time.Duration(src.started) * time.Second
	}
	return src.elapsed / time.Duration(src.finished) * time.Duration(src.started)
}
