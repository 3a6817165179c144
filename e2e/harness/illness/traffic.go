//go:build linux

package illness

import (
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// These bounds lower the rate on a starved machine, where a backlog of clients would only grow.
const (
	maxPending = 16 // clients without an outcome
	maxBacklog = time.Second / 2
)

// Traffic is plain clients that arrive at a steady rate.
type Traffic struct {
	t       *testing.T
	stop    func()
	running sync.WaitGroup

	mu     sync.Mutex
	visits Visits
}

// StartTraffic sends rate new clients a second, until [Traffic.Stop] or the end of the test. They take the kinds in turn,
// and each kind takes the entrances in turn. A client that fails for another reason than the illness or a timeout fails the test.
func (s *Site) StartTraffic(rate int, kinds ...Kind) *Traffic {
	stopped := make(chan struct{})
	tr := &Traffic{t: s.t, stop: sync.OnceFunc(func() { close(stopped) })}
	s.t.Cleanup(func() {
		if others := tr.Stop().Where(hasFailedUnexpectedly); len(others) > 0 {
			s.t.Errorf("%d clients have failed for other reasons than the illness, the first with: %v", len(others), others[0].Err)
		}
	})
	tr.running.Go(func() {
		pending := make(chan struct{}, maxPending)
		for i, due := 0, time.Now(); ; i++ {
			select {
			case <-stopped:
				return
			case <-time.After(time.Until(due)):
			}
			pending <- struct{}{}
			tr.running.Go(func() {
				tr.add(s.Visit(kinds[i%len(kinds)], s.entrance(i/len(kinds))))
				<-pending
			})
			if due = due.Add(time.Second / time.Duration(rate)); time.Since(due) > maxBacklog {
				due = time.Now()
			}
		}
	})
	return tr
}

func hasFailedUnexpectedly(v Visit) bool {
	return v.Err != nil && !v.HasMetIllness() && !os.IsTimeout(v.Err)
}

func (tr *Traffic) add(v Visit) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.visits = append(tr.visits, v)
}

// Visits returns the clients that have an outcome so far.
func (tr *Traffic) Visits() Visits {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return slices.SortedFunc(slices.Values(tr.visits), func(a, b Visit) int { return a.Began.Compare(b.Began) })
}

// Next waits for the outcomes of n clients that begin from now on, and returns at least so many.
func (tr *Traffic) Next(n int) (visits Visits) {
	tr.t.Helper()
	now := time.Now()
	harness.Eventually(tr.t, harness.Patience, func() bool {
		visits = tr.Visits().Since(now)
		return len(visits) >= n
	}, "fewer than %d clients have come", n)
	return visits
}

// Await waits for a client that begins after since and matches. It reports false if none has come within the given time.
func (tr *Traffic) Await(since time.Time, within time.Duration, matches func(Visit) bool) (found Visit, ok bool) {
	ok = harness.Holds(within, func() bool {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		i := slices.IndexFunc(tr.visits, func(v Visit) bool { return v.Began.After(since) && matches(v) })
		if i >= 0 {
			found = tr.visits[i]
		}
		return i >= 0
	})
	return found, ok
}

// Stop waits for the outcomes of all clients, and returns them.
func (tr *Traffic) Stop() Visits {
	tr.stop()
	tr.running.Wait()
	return tr.Visits()
}
