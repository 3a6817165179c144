//go:build linux

package restarts

import (
	"fmt"
	"slices"
	"testing"
)

// A goal bounds a measure by factor times the figure of a control, plus a constant.
type goal struct {
	measure  measure
	control  contender // zero for a fixed bound
	factor   float64
	constant float64
}

func atMost(m measure, bound float64) goal { return goal{measure: m, constant: bound} }

// noWorseThan allows only for the noise of the measure.
func noWorseThan(c contender, m measure) goal { return goal{m, c, 1 + m.share, m.noise} }

// atMostTimes allows for no noise.
func atMostTimes(factor float64, c contender, m measure) goal { return goal{m, c, factor, 0} }

func (g goal) hasControl() bool { return g.control != contender{} }

// miss describes how a contender misses the goal, or returns "" if it does not.
func (g goal) miss(c contender, r results) string {
	got, _ := r.median(c, g.measure)
	control, _ := r.median(g.control, g.measure)
	bound := g.factor*control + g.constant
	switch {
	case got <= bound:
		return ""
	case g.hasControl():
		return fmt.Sprintf("%s: %.3g, want at most %.3g, since %s has %.3g", g.measure.name, got, bound, g.control.name, control)
	}
	return fmt.Sprintf("%s: %.3g, want at most %.3g", g.measure.name, got, bound)
}

// A price is a measure in which a story may be worse than a control, because the manual says so.
type price struct {
	measure measure
	control contender
	reason  string
}

func (s story) pays(g goal) bool {
	return slices.ContainsFunc(s.prices, func(p price) bool { return p.measure == g.measure && p.control == g.control })
}

// judge returns the goals that the working tree misses.
func (s story) judge(r results) (findings []string) {
	goals := slices.Clone(s.goals)
	for _, m := range r.measures() {
		goals = append(goals, noWorseThan(latestRelease, m))
	}
	goals = slices.DeleteFunc(goals, s.pays)

	for _, g := range goals {
		if miss := g.miss(workingTree, r); miss != "" {
			findings = append(findings, miss)
		}
	}
	return findings
}

func TestJudge(t *testing.T) {
	failures := func(figures ...float64) (runs []outcome) {
		for _, figure := range figures {
			runs = append(runs, outcome{failedClients: figure})
		}
		return runs
	}
	for name, c := range map[string]struct {
		story        story
		tree, others []outcome
		findings     int
	}{
		"within the noise":       {tree: failures(24), others: failures(20)},
		"worse than the release": {tree: failures(25), others: failures(20), findings: 1},
		"one bad run in three":   {tree: failures(90, 0, 1), others: failures(0, 0, 0)},
		"two bad runs in three":  {tree: failures(90, 0, 9), others: failures(0, 0, 0), findings: 1},
		"a price":                {story{prices: []price{{measure: failedClients, control: latestRelease}}}, failures(90), failures(0), 0},
		"another price":          {story{prices: []price{{measure: stopTime, control: latestRelease}}}, failures(90), failures(0), 1},
		"a fixed goal":           {story{goals: []goal{atMost(failedClients, 1)}}, failures(2), failures(9), 1},
		"a goal with a control":  {story{goals: []goal{atMostTimes(1.25, haproxy, failedClients)}}, failures(6), failures(4), 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := make(results)
			for _, other := range c.story.contenders() {
				r[other] = c.others
			}
			r[workingTree] = c.tree
			if got := c.story.judge(r); len(got) != c.findings {
				t.Errorf("got the findings %q, want %d", got, c.findings)
			}
		})
	}
}
