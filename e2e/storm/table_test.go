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

// A row is a storm whose time is compared with another time, its base.
type row struct {
	name         string
	cell         cell
	outcome      outcome
	figure, base time.Duration
	baseName     string
	goal         string // empty for none
	kept         bool
}

func (r row) ratio() float64 { return r.figure.Seconds() / r.base.Seconds() }

func (r row) missed() bool { return r.goal != "" && !r.kept }

const tableHead = "storm\tbackend\ttime\tcompared with\tratio\tgoal\tfailed attempts\tmissing\trepeated logins\tbystanders closed, moved\tverdict"

// String returns the columns of tableHead.
func (r row) String() string {
	o, figure := r.outcome, harness.Seconds(r.figure)
	if r.cell.hostDies {
		figure = fmt.Sprintf("%s to notice, %s in all", figure, harness.Seconds(o.took))
	}
	var verdict string
	if r.missed() {
		verdict = "MISSED"
	} else if r.kept {
		verdict = "kept"
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s: %s\t%.2f\t%s\t%s\t%d\t%d\t%d, %d\t%s", r.name, r.cell.backend.program, figure,
		r.baseName, harness.Seconds(r.base), r.ratio(), r.goal, o.failed(), o.missing, o.repeated, o.closed, o.moved, verdict)
}

// A table collects the rows of the drill.
type table struct {
	mu   sync.Mutex
	rows []row
}

var results table

// add reports a row at once. With -logs, a row that misses its goal fails its own test, whose logs are then kept.
func (tb *table) add(t *testing.T, r row) {
	t.Helper()
	tb.mu.Lock()
	defer tb.mu.Unlock()
	tb.rows = append(tb.rows, r)
	fmt.Fprintln(os.Stderr, strings.ReplaceAll(r.String(), "\t", "  "))
	if r.missed() && *drillLogs {
		t.Error(r.outcome)
	}
}

// check fails the test if a row has missed its goal.
func (tb *table) check(t *testing.T) {
	if slices.ContainsFunc(tb.rows, row.missed) {
		t.Error("a goal was missed")
	}
}

func (tb *table) print() {
	if len(tb.rows) == 0 {
		return
	}
	slices.SortFunc(tb.rows, func(a, b row) int { return strings.Compare(a.name, b.name) })
	fmt.Printf("\nStorms of %d clients. A time ends when the last client has had a reply.\n\n", *drillClients)
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer w.Flush()
	fmt.Fprintln(w, tableHead)
	for _, r := range tb.rows {
		fmt.Fprintln(w, r)
	}
}
