//go:build linux

package streams

import (
	"slices"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// maxAttempts limits the runs on one route, where timing can explain an unexpected outcome.
const maxAttempts = 3

//ci:must-run // real programs see a TCP stream end no worse than behind HAProxy
func TestStreams(t *testing.T) {
	suite := newSuite(t)
	var all sync.WaitGroup
	defer all.Wait()
	for _, s := range stories {
		if *sample && !s.inGate {
			continue
		}
		all.Go(func() {
			t.Run(s.name(), func(t *testing.T) { suite.compare(t, s) })
		})
	}
}

// compare runs a story on all its routes, and reports where the working tree does worse than a control.
func (s *suite) compare(t *testing.T, story story) {
	var others controls
	var runs sync.WaitGroup
	if story.hasControls() {
		runs.Go(func() { others.direct = s.play(t, story, route{via: direct}) })
		runs.Go(func() { others.haproxy = s.play(t, story, route{via: haproxy}) })
		runs.Wait()
	}
	if story.mustCompleteDirectly() && others.direct.verdict != completed {
		t.Fatalf("the story does not work without a proxy: %v", others.direct)
	}
	for _, l := range story.layouts() {
		runs.Go(func() { s.compareLayout(t, story, l, others) })
	}
	runs.Wait()
}

func (s *suite) compareLayout(t *testing.T, story story, l layout, others controls) {
	var got outcome
	var runs sync.WaitGroup
	runs.Go(func() { others.release = s.play(t, story, route{latestRelease, l}) })
	runs.Go(func() { got = s.play(t, story, route{workingTree, l}) })
	runs.Wait()

	faults := judge(story, l, got, others)
	for attempt := 1; attempt < maxAttempts && isExplainedByStall(got, faults); attempt++ {
		got = s.play(t, story, route{workingTree, l})
		faults = judge(story, l, got, others)
	}
	for _, f := range faults {
		t.Errorf("%s%s: %s: %v\n%s", integrity.MarkIf(f.isDishonest()), l.name, f, got, got.logs)
	}
}

func isExplainedByStall(got outcome, faults []fault) bool {
	return got.hasStalled && len(faults) > 0 && !slices.ContainsFunc(faults, fault.isDishonest)
}

// play runs a story once. The subtest owns the processes of the run.
func (s *suite) play(t *testing.T, story story, route route) outcome {
	s.slots <- struct{}{}
	defer func() { <-s.slots }()

	var got outcome
	stalls := s.stalls.Load()
	t.Run(route.String(), func(t *testing.T) {
		r := newRun(t, s, story, route)
		story.program.play(r)
		r.observeGateways()
		got = r.outcome
	})
	got.hasStalled = s.stalls.Load() > stalls
	t.Logf("%-20v %v", route, got)
	return got
}
