//go:build linux

package restarts

import (
	"fmt"
	"slices"
	"sync"
	"testing"
)

func allStories() []story {
	return slices.Concat(
		gatewayStories(),
		backendStories(),
		recoveryStories(),
		stickyStories(),
		illStories(),
	)
}

//ci:must-run // a crowd fares no worse in a restart than with the latest release
func TestRestarts(t *testing.T) {
	suite := newSuite(t)
	var all sync.WaitGroup
	defer all.Wait()
	for _, s := range allStories() {
		if *sample && !s.inGate {
			continue
		}
		all.Go(func() {
			t.Run(s.name, func(t *testing.T) { suite.compare(t, s) })
		})
	}
}

// compare runs a story through all its contenders. While there is a finding, it adds two runs of each, and judges again.
func (s *suite) compare(t *testing.T, story story) {
	r := make(results)
	var findings []string
	for runs := *minRuns; ; runs += 2 {
		if s.playAll(t, story, r, runs); !r.isComplete() {
			t.Skip("a run has no outcome") // If that run has failed, so has the story.
		}
		if findings = story.judge(r); len(findings) == 0 || runs >= *maxRuns {
			break
		}
		t.Logf("unconfirmed after %d of %d runs: %q", runs, *maxRuns, findings)
	}
	t.Logf("%s\n%s", story.name, r.table(story.contenders()))
	for _, p := range story.prices {
		t.Logf("price in %s against %s: %s", p.measure.name, p.control.name, p.reason)
	}
	for _, finding := range findings {
		t.Error(finding)
	}
}

// playAll runs a story until each contender has so many outcomes. The runs overlap, so that all meet the same load.
func (s *suite) playAll(t *testing.T, story story, r results, runs int) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for n := len(r[workingTree]); n < runs; n++ {
		for _, c := range story.contenders() {
			all.Go(func() {
				got := s.play(t, story, c, n+1)
				mu.Lock()
				defer mu.Unlock()
				r[c] = append(r[c], got)
			})
		}
	}
	all.Wait()
}

// play runs a story once, or up to three times if the machine stalls. A subtest owns the processes of each attempt.
// There is no outcome if it is skipped or gives up.
func (s *suite) play(t *testing.T, story story, c contender, n int) (got outcome) {
	s.slots <- struct{}{}
	defer func() { <-s.slots }()

	for range 3 {
		<-s.turns
		var hasStalled bool
		t.Run(fmt.Sprintf("%s.%d", c.name, n), func(t *testing.T) {
			got = nil
			got, hasStalled = newRun(t, s, story, c).play()
		})
		if !hasStalled {
			break
		}
		t.Logf("%s, %s: the machine has stalled", story.name, c.name)
	}
	return got
}
