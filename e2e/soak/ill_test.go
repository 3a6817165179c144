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

// An illFigure is one measurement of a cell. One without a goal only helps to judge the others.
type illFigure struct {
	what, figure, goal string
	isKept             bool
}

// drillIll measures what one member that is alive but cannot serve its clients costs them.
func drillIll(t *testing.T, r *report) {
	selected := regexp.MustCompile(*cellPattern)
	cells := slices.DeleteFunc(illCells(buildIllLibraries(t)), func(c illCell) bool { return !selected.MatchString(c.name()) })
	if len(cells) == 0 {
		t.Fatalf("no cell matches %q", *cellPattern)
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

// illCells returns each scenario at both sizes and both rates. The cells that take longest come first.
func illCells(libraries illLibraries) (cells []illCell) {
	add := func(program, scenario string, run func(*testing.T, illCell) []illFigure, o illness.Options, illnesses ...illness.Illness) {
		for _, o.Illness = range illnesses {
			for _, o.Size = range []int{illLargeSize, illness.Members} {
				cells = append(cells, illCell{o, program, scenario, sparseRate, run}, illCell{o, program, scenario, busyRate, run})
			}
		}
	}
	auto, leastConnections := illness.Options{Policy: "auto"}, illness.Options{Policy: "least-connections"}
	roundRobin, leastConn := illness.Options{Policy: "roundrobin"}, illness.Options{Policy: "leastconn"}
	add("kzfast", "long", illLong, auto, illness.Failing, illness.Unreachable)
	add("kzfast", "long", illLong, leastConnections, illness.Failing)
	add("kzfast", "libraries", libraries.run, auto, illness.Failing, illness.Unreachable)
	add("kzfast", "unnoticed", illUnnoticed, leastConnections, illness.Quitting)
	add("kzfast", "affinity", illAffinity, auto, illness.Failing)
	add("kzfast", "deploy", illDeploy, auto, illness.Failing, illness.Unreachable)
	add("haproxy", "long", illHAProxy, roundRobin, illness.Failing, illness.Unreachable)
	add("haproxy", "long", illHAProxy, leastConn, illness.Failing)
	add("haproxy", "unnoticed", illUnnoticedHAProxy, leastConn, illness.Quitting)
	return cells
}

// playIllCells returns the figures of each cell, or none for a cell that has not come to its end. Sparse cells mostly wait,
// so they all run at once. Busy cells take turns beside them.
func (r *report) playIllCells(t *testing.T, cells []illCell) [][]illFigure {
	figures := make([][]illFigure, len(cells))
	var running sync.WaitGroup
	play := func(rate, jobs int) {
		slots := make(chan struct{}, jobs)
		for i, c := range cells {
			if c.rate != rate {
				continue
			}
			slots <- struct{}{}
			running.Go(func() {
				t.Run(c.name(), func(t *testing.T) { figures[i] = c.run(t, c) })
				for _, f := range figures[i] {
					r.say("%s: %s: %s", c.name(), f.what, f.figure)
				}
				<-slots
			})
			time.Sleep(illStartInterval)
		}
	}
	running.Go(func() { play(sparseRate, len(cells)) })
	running.Go(func() { play(busyRate, *cellJobs) })
	running.Wait()
	r.broken = slices.ContainsFunc(figures, func(f []illFigure) bool { return f == nil }) // skipped or failed
	return figures
}
