//go:build linux

package soak

import (
	"flag"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness/availability"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

var (
	cellPattern = flag.String("cells", "", "run only the cells of the drills replace and ill that match this `regexp`, such as rollout/chart/dns")
	cellJobs    = flag.Int("cell-jobs", 5, "number of cells that run at once; the replace drill adds one large cell")
)

// smallCell is ten clients of each kind.
const smallCell = 90

// largeCells give the headline figures.
var largeCells = regexp.MustCompile(`^((rollout|all-refused|dropped)/run/haproxy|(refused|frozen)/run\+grace/dns|edges-killed/two-tiers/dns)$`)

// replaceCells returns every event against every shape, behind both fronts, with and without grace. Unless -cells selects
// them, only rollouts get all four combinations of these, and other events two.
func replaceCells() (large, small []availability.Cell) {
	selected := regexp.MustCompile(*cellPattern)
	add := func(c availability.Cell) {
		switch {
		case !selected.MatchString(c.String()):
		case largeCells.MatchString(c.String()):
			c.Clients, c.Rollouts = max(size(1000), smallCell), rounds(10)
			large = append(large, c)
		default:
			c.Clients, c.Rollouts = smallCell, max(c.Rollouts, 1)
			small = append(small, c)
		}
	}
	fronts := []availability.Front{availability.HAProxy, availability.DNS}
	for _, event := range []*availability.Event{availability.Mixed, availability.Released} {
		add(availability.Cell{Event: event, Shape: availability.Chart, Front: availability.HAProxy, Rollouts: 2})
		add(availability.Cell{Event: event, Shape: availability.Run, Front: availability.DNS, Rollouts: 2})
	}
	for _, event := range []*availability.Event{
		availability.Rollout, availability.LongCalls, availability.Refused, availability.Dropped, availability.AllRefused,
		availability.AllDropped, availability.Frozen, availability.Silent, availability.Killed,
	} {
		for i, shape := range []*availability.Shape{availability.Run, availability.Chart, availability.Balancer} {
			for j, front := range fronts {
				grace := (i+j)%2 == 1
				add(availability.Cell{Event: event, Shape: shape, Grace: grace, Front: front})
				if event == availability.Rollout || *cellPattern != "" {
					add(availability.Cell{Event: event, Shape: shape, Grace: !grace, Front: front})
				}
			}
		}
	}
	for _, front := range fronts {
		add(availability.Cell{Event: availability.EdgesKilled, Shape: availability.TwoTiers, Front: front})
	}
	return large, small
}

// drillReplace prints the worst value of each figure, for the large cells and for the small ones.
func drillReplace(t *testing.T, r *report) {
	large, small := replaceCells()
	if len(large)+len(small) == 0 {
		t.Fatalf("no cell matches %q", *cellPattern)
	}
	availability.Prioritize(t)
	ofLarge := make(chan [][]availability.Figure)
	go func() { ofLarge <- r.playCells(t, large, 1) }()
	ofSmall := r.playCells(t, small, *cellJobs)
	r.tabulate(large, <-ofLarge)
	r.tabulate(small, ofSmall)
}

// playCells returns the figures of each cell, or none for a cell that has not come to its end.
func (r *report) playCells(t *testing.T, cells []availability.Cell, jobs int) [][]availability.Figure {
	figures := make([][]availability.Figure, len(cells))
	stagger(len(cells), jobs, time.Second, func(i int) {
		cell, began := cells[i], time.Now()
		passed := t.Run(cell.String(), func(t *testing.T) {
			figures[i] = cell.Run(t)
			failOnMiss(t, figures[i])
		})
		r.say("%v: %s after %.0f s", cell, map[bool]string{true: "passed", false: "FAILED"}[passed && figures[i] != nil], time.Since(began).Seconds())
	})
	return figures
}

// stagger plays n cells, at most jobs at a time, and waits for them. They start a gap apart, because a start costs the most
// CPU time.
func stagger(n, jobs int, gap time.Duration, play func(i int)) {
	var running sync.WaitGroup
	slots := make(chan struct{}, max(jobs, 1))
	for i := range n {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			play(i)
		})
		time.Sleep(gap)
	}
	running.Wait()
}

func failOnMiss(t *testing.T, figures []availability.Figure) {
	for _, f := range figures {
		if f.Missed() {
			isData := strings.Contains(f.What, "lost") || strings.Contains(f.What, "duplicated")
			t.Errorf("%s%s: %s, want at most %s\n%s", integrity.MarkIf(isData), f.What, f.Render(f.Value), f.Render(f.Limit), f.Detail)
		}
	}
}

// tabulate adds a block of rows for each event. Cells of one event follow each other.
func (r *report) tabulate(cells []availability.Cell, figures [][]availability.Figure) {
	for from, to := 0, 0; from < len(cells); from = to {
		finished := 0
		for ; to < len(cells) && cells[to].Event == cells[from].Event; to++ {
			finished += min(len(figures[to]), 1)
		}
		title := fmt.Sprintf("%d clients: %s", cells[from].Clients, cells[from].Event.Title)
		if cells[from].Event == availability.Rollout {
			title += fmt.Sprintf(", %d x", cells[from].Rollouts)
		}
		r.goal(title, finished == to-from, fmt.Sprint("cells: ", finished), fmt.Sprint(to-from))
		for _, f := range worstFigures(slices.Concat(figures[from:to]...)) {
			if f.Limit == availability.NoGoal {
				r.fact("  "+f.What, f.Render(f.Value))
			} else {
				r.goal("  "+f.What, !f.Missed(), f.Render(f.Value), f.Render(f.Limit))
			}
		}
	}
}

func worstFigures(all []availability.Figure) (worst []availability.Figure) {
	for _, f := range all {
		if i := slices.IndexFunc(worst, func(w availability.Figure) bool { return w.What == f.What }); i < 0 {
			worst = append(worst, f)
		} else if f.Value > worst[i].Value {
			worst[i] = f
		}
	}
	return worst
}

// TestReplace is a sample of the drill. It judges counts, but no times, because other tests run beside it.
//
//ci:slow
//ci:must-run // clients outlast the replacement of members, in every shape of cluster
func TestReplace(t *testing.T) {
	availability.Prioritize(t)
	cells := []availability.Cell{
		{Event: availability.Rollout, Shape: availability.Chart, Front: availability.HAProxy},
		{Event: availability.Mixed, Shape: availability.Run, Front: availability.DNS},
		{Event: availability.Rollout, Shape: availability.Run, Grace: true, Front: availability.DNS},
		{Event: availability.Rollout, Shape: availability.Balancer, Front: availability.DNS},
		{Event: availability.Dropped, Shape: availability.Run, Front: availability.HAProxy},
		{Event: availability.EdgesKilled, Shape: availability.TwoTiers, Front: availability.DNS},
	}
	// A cell takes a third of a slow core, at a priority that starves other tests.
	stagger(len(cells), runtime.NumCPU(), 3*time.Second, func(i int) {
		cell := cells[i]
		cell.Clients, cell.Rollouts, cell.Slack = smallCell, 1, 2*time.Second
		t.Run(cell.String(), func(t *testing.T) {
			failOnMiss(t, slices.DeleteFunc(cell.Run(t), func(f availability.Figure) bool { return f.IsTime }))
		})
	})
}
