package traffic

import (
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// countTimeout is how long a loop has to report its counts.
const countTimeout = 100 * time.Millisecond

// A loopReports holds the latest counters that each loop has reported.
type loopReports struct {
	copies []atomic.Pointer[countersCopy]
	totals []atomic.Pointer[totals]
}

func newLoopReports(loops int) *loopReports {
	return &loopReports{make([]atomic.Pointer[countersCopy], loops), make([]atomic.Pointer[totals], loops)}
}

// A countersCopy is a copy of all of a loop's counters, which take kilobytes per route.
type countersCopy struct {
	taken    time.Time
	counters []session.Tally
}

func copyCounters(w *session.Worker) *countersCopy { return &countersCopy{w.Loop.Now(), w.Tallies()} }

// refresh renews the copy of the calling loop's counters. The larger the copy, the less often it is renewed. Without
// this, a loop that responds late would be represented by a stale copy, which would also keep the routes of an earlier
// generation in memory.
func (c *loopReports) refresh(w *session.Worker) {
	const perTally, maxAge = 10 * time.Millisecond, 10 * time.Second
	old := c.copies[w.Index].Load()
	if old == nil || w.Loop.Now().Sub(old.taken) >= min(time.Duration(len(old.counters))*perTally, maxAge) {
		c.copies[w.Index].Store(copyCounters(w))
	}
}

// collect runs report on every loop, stores the results in latest, and returns them. For a loop that does not respond
// in time it uses the previous report, so that no counter ever decreases.
func collect[R any](workers []*session.Worker, latest []atomic.Pointer[R], report func(*session.Worker) *R) []*R {
	done := make(chan struct{}, len(workers))
	asked := 0
	for i, w := range workers {
		if w.Loop.Post(func() {
			latest[i].Store(report(w))
			done <- struct{}{}
		}) {
			asked++
		}
	}
	timeout := time.NewTimer(countTimeout)
	defer timeout.Stop()
wait:
	for range asked {
		select {
		case <-done:
		case <-timeout.C:
			break wait
		}
	}
	return reports(latest)
}

// reports returns the latest report of each loop that has made one.
func reports[R any](latest []atomic.Pointer[R]) (list []*R) {
	for i := range latest {
		if r := latest[i].Load(); r != nil {
			list = append(list, r)
		}
	}
	return list
}
