//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// maxUncoveredPairs is the number of uncovered pairs that the summary names.
const maxUncoveredPairs = 5

// anySymptom is the value of -until that matches every finding.
const anySymptom = "any"

// A search runs generated scenarios. One goroutine owns it; others only wait for a worker each.
type search struct {
	*simulation
	sources []*source
	tally   *tally
	start   time.Time
	found   bool // the symptom of -until
}

// A job is one scenario of a search.
type job struct {
	source   *source
	runner   *runner
	scenario scenario.Scenario

	// Set by run.
	result  result
	elapsed time.Duration
	err     error
}

func (sim *simulation) search(ctx context.Context) (failed bool, err error) {
	sources, err := sim.newSources()
	if err != nil {
		return false, err
	}
	sim.console.printf("seed %d", sim.seed)
	s := &search{simulation: sim, sources: sources, tally: newTally(sim), start: time.Now()}
	err = s.runJobs(ctx)
	elapsed := time.Since(s.start)
	if !sim.list {
		err = errors.Join(err, sim.reportFailures(ctx, s.tally.failures))
	}
	s.printSummary(elapsed, err)
	return s.tally.failed > 0, err
}

// runJobs keeps all workers busy until a limit is reached or an error occurs.
func (s *search) runJobs(ctx context.Context) (err error) {
	done := make(chan *job)
	running := 0
	startNext := func(r *runner) {
		if src := s.nextSource(); src != nil && err == nil {
			running++
			go (&job{source: src, runner: r, scenario: src.next()}).run(ctx, done)
		} else {
			r.close()
		}
	}
	for range s.workers {
		startNext(s.newRunner())
	}
	ticker := time.NewTicker(250 * time.Millisecond)
	defer ticker.Stop()
	for running > 0 {
		select {
		case j := <-done:
			running--
			if err = cmp.Or(err, j.err); j.err == nil {
				j.source.record(j.scenario, j.result.Outcome, j.elapsed, j.result.CPU)
				s.tally.add(j.source.Family, j.scenario, j.result.Outcome)
				s.checkUntil(j)
			}
			startNext(j.runner)
		case <-ticker.C:
			s.console.progress(s.progressLine())
		}
	}
	return err
}

func (j *job) run(ctx context.Context, done chan<- *job) {
	start := time.Now()
	j.result, j.err = j.runner.run(ctx, j.scenario)
	j.elapsed = time.Since(start)
	done <- j
}

func (s *search) checkUntil(j *job) {
	isWanted := func(f scenario.Finding) bool {
		return (s.until == anySymptom || s.until == f.Symptom) && s.verdict(j.scenario, f.Symptom) == verdictFail
	}
	if i := slices.IndexFunc(j.result.Findings, isWanted); !s.found && i >= 0 {
		s.found = true
		s.console.printf("found %s in scenario %d of %s", j.result.Findings[i].Symptom, j.source.finished, j.source.Name)
	}
}

// nextSource returns the unfinished family that has had the least time, or nil at the end of the search.
func (s *search) nextSource() *source {
	unfinished := slices.DeleteFunc(slices.Clone(s.sources), s.isFinished)
	if len(unfinished) == 0 || s.found || s.duration > 0 && time.Since(s.start) >= s.duration {
		return nil
	}
	return slices.MinFunc(unfinished, func(a, b *source) int { return cmp.Compare(a.timeUsed(), b.timeUsed()) })
}

func (s *search) isFinished(src *source) bool {
	return s.count > 0 && src.started >= s.count || s.pairs && src.started > 0 && src.generator.Pairs().Complete()
}

func (s *search) progressLine() string {
	line := fmt.Sprintf("%v: %d failed, %d known", time.Since(s.start).Round(time.Second), s.tally.failed, s.tally.explained)
	for _, src := range s.sources {
		line += fmt.Sprintf("; %s %d (pairs %d%%)", src.Name, src.finished, src.generator.Pairs().Percent())
	}
	return line
}

func (s *search) printSummary(elapsed time.Duration, err error) {
	total := 0
	var names []string
	for _, src := range s.sources {
		total += src.finished
		names = append(names, src.Name)
		s.printSource(src)
	}
	s.tally.printKnown(names)
	s.tally.printFailures()
	verdict := "ok"
	if s.tally.failed > 0 {
		verdict = "FAIL"
	} else if err != nil {
		verdict = "incomplete"
	}
	s.console.printf("\n%s: %d scenarios in %v with seed %d; %d failed, %d had only known faults",
		verdict, total, round(elapsed), s.seed, s.tally.failed, s.tally.explained)
}

func (s *search) printSource(src *source) {
	s.console.printf("\n%s: %d scenarios; pairs %v; triples %v", src.Name, src.finished, src.generator.Pairs(), src.generator.Triples())
	if src.finished > 0 {
		s.console.printf("  CPU time: %v per scenario, at most %v (%s)",
			round(src.cpu/time.Duration(src.finished)), round(src.slowestCPU), src.Format(src.slowest))
		s.printCounts(src)
	}
	for _, pair := range src.generator.UncoveredPairs(maxUncoveredPairs) {
		s.console.printf("  not covered: %s", pair)
	}
	if pairs := src.generator.Pairs(); pairs.Feasible-pairs.Covered > maxUncoveredPairs {
		s.console.printf("  and %d more pairs", pairs.Feasible-pairs.Covered-maxUncoveredPairs)
	}
}
