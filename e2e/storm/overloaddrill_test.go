//go:build linux

package storm

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	overloadCutoff = 95 * time.Second
	arrivalGap     = time.Millisecond      // for each client of a wave, before the next wave may start
	pageTolerance  = 10 * time.Millisecond // by which a page may miss its goal: it can arrive behind a login or two
)

// A trial is an overload in the drill. It is played once, however many others are compared with it.
type trial struct {
	name     string
	overload overload
	goal     goal

	once   sync.Once
	result recovery // took is 0 if the trial was skipped or could not be played
}

// A goal is what a trial must achieve, besides letting all clients in. A field that is zero sets no bound.
type goal struct {
	base       *trial
	ratio      float64 // of the time until the last client is in, to that of base
	pageRatio  float64 // of the median and the p90 of pages
	maxRetried *int    // clients with a failed attempt
}

// A scheduler overlaps trials. They mostly sleep, but the arrival of a wave needs the CPU, so waves take turns.
type scheduler struct {
	slots, arriving chan struct{}
}

// drillOverloads plays the overload cells that -run selects, and those with which they are compared.
func drillOverloads(t *testing.T) {
	sc := scheduler{slots: make(chan struct{}, max(*drillOverlap, 1)), arriving: make(chan struct{}, 1)}
	var trials sync.WaitGroup
	for _, tr := range newPlan() {
		trials.Go(func() { t.Run("overload/"+tr.name, func(t *testing.T) { sc.run(t, tr) }) })
	}
	trials.Wait()
	if overloadResults.missed {
		t.Error("an overload cell missed its goal")
	}
}

func (sc scheduler) run(t *testing.T, tr *trial) {
	var base sync.WaitGroup
	if tr.goal.base != nil {
		base.Go(func() { sc.play(t, tr.goal.base) })
	}
	sc.play(t, tr)
	base.Wait()
	if tr.result.took == 0 || tr.goal.base != nil && tr.goal.base.result.took == 0 {
		overloadResults.add([]string{tr.name + "\t\t\t\t\t\t\t\tnot run\t"}, false)
		t.Skip("the storm, or the one with which it is compared, did not run")
	}
	overloadResults.add(tr.rows())
}

// play plays tr in a subtest, so that its processes have ended when it returns.
func (sc scheduler) play(t *testing.T, tr *trial) {
	tr.once.Do(func() {
		sc.slots <- struct{}{}
		defer func() { <-sc.slots }()
		t.Run("storm", func(t *testing.T) {
			s := tr.overload.prepare(t)
			sc.arriving <- struct{}{}
			time.AfterFunc(time.Duration(s.clients)*arrivalGap, func() { <-sc.arriving })
			tr.result = tr.overload.play(s, overloadCutoff)
			if *drillLogs && len(tr.result.failures)+tr.result.missing > 0 {
				t.Error(tr.result)
			}
		})
	})
}

const overloadHead = "overload/\ttime\tcompared with\tratio\tgoal\tclients in\tretried\tlogins\tverdict\tfailed attempts"

// rows returns the columns of overloadHead for the last client, and for pages.
func (tr *trial) rows() (rows []string, missed bool) {
	r, g := tr.result, tr.goal
	verdict := func(hasGoal, kept bool) string {
		if !hasGoal {
			return ""
		} else if kept {
			return "kept"
		}
		missed = true
		return "MISSED"
	}
	times, kept := tr.compare(func(r recovery) time.Duration { return r.took }, g.ratio, 0)
	kept = kept && r.missing == 0 && (g.ratio == 0 || g.base.result.missing == 0)
	retried := harness.Itoa(r.retried)
	if g.maxRetried != nil {
		retried += fmt.Sprintf(" (goal %d)", *g.maxRetried)
		kept = kept && r.retried <= *g.maxRetried
	}
	rows = append(rows, fmt.Sprintf("%s\t%s\t%d of %d\t%s\t%d\t%s\t%s", tr.name, times, tr.overload.clients-r.missing,
		tr.overload.clients, retried, r.logins, verdict(g != goal{base: g.base}, kept), r.failed()))
	if tr.overload.page == "" {
		return rows, missed
	}
	for _, q := range []float64{0.5, 0.9} {
		times, kept := tr.compare(func(r recovery) time.Duration { return r.pages.At(q) }, g.pageRatio, pageTolerance)
		rows = append(rows, fmt.Sprintf("%s, requests p%.0f\t%s\t\t\t\t%s\t%d", tr.name, 100*q, times,
			verdict(g.pageRatio > 0, kept && r.failedPages == 0), r.failedPages))
	}
	return rows, missed
}

// compare returns the columns from time to goal for one figure, and whether that is within maxRatio of the base's.
func (tr *trial) compare(figure func(recovery) time.Duration, maxRatio float64, tolerance time.Duration) (string, bool) {
	ours := figure(tr.result).Seconds()
	if tr.goal.base == nil {
		return fmt.Sprintf("%.3f s\t\t\t", ours), true
	}
	base := figure(tr.goal.base.result).Seconds()
	columns := fmt.Sprintf("%.3f s\t%s: %.3f s\t%.2f\t", ours, tr.baseName(), base, ours/base)
	if maxRatio == 0 {
		return columns, true
	}
	return columns + fmt.Sprint(maxRatio), ours <= maxRatio*base+tolerance.Seconds()
}

// baseName returns what sets the base apart: its proxy, or else the last part of its name.
func (tr *trial) baseName() string {
	base := tr.goal.base
	if base.overload.proxy != tr.overload.proxy {
		return string(base.overload.proxy)
	}
	return base.name[strings.LastIndex(base.name, "/")+1:]
}

// An overloadTable collects the rows of trials.
type overloadTable struct {
	mu     sync.Mutex
	rows   []string
	missed bool
}

var overloadResults overloadTable

// add also reports the rows at once.
func (tb *overloadTable) add(rows []string, missed bool) {
	tb.mu.Lock()
	defer tb.mu.Unlock()
	tb.rows, tb.missed = append(tb.rows, rows...), tb.missed || missed
	fmt.Fprintln(os.Stderr, strings.ReplaceAll(strings.Join(rows, "\n"), "\t", "  "))
}

func (tb *overloadTable) print() {
	if len(tb.rows) == 0 {
		return
	}
	slices.Sort(tb.rows)
	fmt.Printf("\nOverloads. A time ends when the last client has had a reply, or after %.0f s.\n\n", overloadCutoff.Seconds())
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer w.Flush()
	fmt.Fprintln(w, overloadHead)
	fmt.Fprintln(w, strings.Join(tb.rows, "\n"))
}
