//go:build linux

package soak

import (
	"fmt"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness/illness"
)

// The rates of new plain clients, a second.
const (
	sparseRate = 1
	busyRate   = 100
)

const (
	illLargeSize = 10
	// illStartInterval keeps the cells from starting their processes all at once.
	illStartInterval = time.Second
	// illPatience bounds the wait for a verdict. With the sparse rate, one member of ten gets 12 clients in about two minutes.
	illPatience = 5 * time.Minute
)

// The CPU time that cells need, in percent of one CPU.
const (
	illMemberCost  = 1
	illTrafficCost = 22 // at the busy rate
	illJobCost     = 25 // what each of -cell-jobs may use
)

// An illCell is one run against a new site.
type illCell struct {
	illness.Options
	program  string // kzfast or haproxy
	scenario string
	rate     int
	run      func(t *testing.T, c illCell) []illFigure
}

func (c illCell) name() string {
	return fmt.Sprintf("%s/%s/%s/%s/%d-members/%d-a-second", c.program, c.scenario, c.Illness, c.Policy, c.Size, c.rate)
}

func (c illCell) cost() int {
	processes := c.Size
	if c.program == "haproxy" {
		processes = 1
	}
	return processes*illMemberCost + illTrafficCost*c.rate/busyRate
}

// An illFigure is one measurement of a cell. One without a goal only helps to judge the others.
type illFigure struct {
	what, figure, goal string
	isKept             bool
}

// drillIll measures what one member that is alive but cannot serve its clients costs them.
func drillIll(t *testing.T, r *report) {
	selected := regexp.MustCompile(*cellPattern)
	var libraries illLibraries
	cells := slices.DeleteFunc(illCells(&libraries), func(c illCell) bool { return !selected.MatchString(c.name()) })
	if len(cells) == 0 {
		t.Fatalf("no cell matches %q", *cellPattern)
	}
	if slices.ContainsFunc(cells, func(c illCell) bool { return c.scenario == "libraries" }) {
		libraries = buildIllLibraries(t)
	}
	for i, figures := range r.playIllCells(t, cells) {
		for _, f := range figures {
			if what := cells[i].name() + ": " + f.what; f.goal != "" {
				r.goal(what, f.isKept, f.figure, f.goal)
			} else {
				r.fact(what, f.figure)
			}
		}
	}
}

// illCells returns each scenario at both sizes and both rates. Sparse cells take longest, and come first.
func illCells(libraries *illLibraries) (cells []illCell) {
	add := func(program, scenario string, run func(*testing.T, illCell) []illFigure, o illness.Options, illnesses ...illness.Illness) {
		for _, o.Illness = range illnesses {
			for _, o.Size = range []int{illLargeSize, illness.Members} {
				cells = append(cells, illCell{o, program, scenario, sparseRate, run}, illCell{o, program, scenario, busyRate, run})
			}
		}
	}
	runLibraries := func(t *testing.T, c illCell) []illFigure { return libraries.run(t, c) }
	auto, leastConnections := illness.Options{Policy: "auto"}, illness.Options{Policy: "least-connections"}
	roundRobin, leastConn := illness.Options{Policy: "roundrobin"}, illness.Options{Policy: "leastconn"}
	add("kzfast", "long", illLong, auto, illness.Failing, illness.Unreachable)
	add("kzfast", "long", illLong, leastConnections, illness.Failing)
	add("kzfast", "two-ill", illLong, illness.Options{Policy: "auto", NumIll: 2}, illness.Failing)
	add("kzfast", "libraries", runLibraries, auto, illness.Failing, illness.Unreachable)
	add("kzfast", "unnoticed", illUnnoticed, leastConnections, illness.Quitting)
	add("kzfast", "affinity", illAffinity, auto, illness.Failing)
	add("kzfast", "deploy", illDeploy, auto, illness.Failing, illness.Unreachable)
	add("haproxy", "long", illHAProxy, roundRobin, illness.Failing, illness.Unreachable)
	add("haproxy", "long", illHAProxy, leastConn, illness.Failing)
	add("haproxy", "unnoticed", illUnnoticedHAProxy, leastConn, illness.Quitting)
	slices.SortStableFunc(cells, func(a, b illCell) int { return a.rate - b.rate })
	return cells
}

// playIllCells returns the figures of each cell, or none for a cell that has not come to its end. Cells mostly wait, so as
// many run at once as their CPU time allows.
func (r *report) playIllCells(t *testing.T, cells []illCell) [][]illFigure {
	figures := make([][]illFigure, len(cells))
	budget := make(chan struct{}, *cellJobs*illJobCost)
	var running sync.WaitGroup
	for i, c := range cells {
		cost := min(c.cost(), cap(budget))
		for range cost {
			budget <- struct{}{}
		}
		running.Go(func() {
			t.Run(c.name(), func(t *testing.T) { figures[i] = c.run(t, c) })
			for _, f := range figures[i] {
				r.say("%s: %s: %s", c.name(), f.what, f.figure)
			}
			for range cost {
				<-budget
			}
		})
		time.Sleep(illStartInterval)
	}
	running.Wait()
	r.broken = slices.ContainsFunc(figures, func(f []illFigure) bool { return f == nil }) // skipped or failed
	return figures
}
