//go:build linux

package soak

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A roamCrowd is the running clients of a cluster.
type roamCrowd struct {
	*roamCluster
	roamers []*roamer
	running sync.WaitGroup
}

// add starts a client whose session begins at owner. ended gets the result.
func (w *roamCrowd) add(kind roamKind, owner *harness.Member, faults *roamFaults, ended func(*roamer, error)) {
	r := &roamer{roamKind: kind, cluster: w.roamCluster, network: w.networkTo(owner, faults)}
	r.name = fmt.Sprintf("%d-%s-%s", len(w.roamers), kind.scheme, kind.service)
	w.roamers = append(w.roamers, r)
	if faults != nil {
		w.pacers.Store(r.name, r)
	}
	ctx, cancel := context.WithCancel(w.Ctx)
	w.T.Cleanup(cancel)
	w.T.Cleanup(r.network.heal)
	w.running.Go(func() { ended(r, r.run(r, ctx)) })
}

func (w *roamCrowd) wantNoError(r *roamer, err error) {
	if err != nil {
		w.failf("%s (HTTP/2: %v) after %d messages: %v", r.name, r.http2, r.received.Load(), err)
	}
}

// await waits for a condition, and ends the test at the first failure of a client or backend.
func (w *roamCrowd) await(what string, cond func() bool) {
	w.T.Helper()
	holds := harness.Holds(2*harness.Patience, func() bool { return len(w.failed()) > 0 || cond() })
	if all := w.failed(); len(all) > 0 || !holds {
		mark := integrity.MarkIf(strings.Contains(strings.Join(all, "\n"), integrity.Marker)) // not all failures are shown
		w.T.Fatalf("%swaiting until %s: %d failures: %q", mark, what, len(all), all[:min(len(all), 10)])
	}
}

// awaitMessages waits until each of the clients has received n more messages.
func (w *roamCrowd) awaitMessages(clients []*roamer, n int64) {
	w.T.Helper()
	want := make([]int64, len(clients))
	for i, r := range clients {
		want[i] = r.received.Load() + n
	}
	for i, r := range clients {
		w.await(r.name+" receives messages", func() bool { return r.received.Load() >= want[i] })
	}
}

// finish lets the clients read to the end, and returns the number of their messages.
func (w *roamCrowd) finish() (messages int64) {
	w.T.Helper()
	close(w.ending)
	done := make(chan struct{})
	go func() {
		w.running.Wait()
		close(done)
	}()
	w.await("all clients have read to the end", func() bool { return isClosed(done) })
	for _, r := range w.roamers {
		w.await("the backend has seen the end of "+r.name, func() bool { return w.hasEnded(r.name) })
		messages += r.received.Load()
	}
	return messages
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// roam has clients return to three members through all faults, while the first two reload and upgrade. The third owns no
// session, and is killed.
func roam(t *testing.T, r *report, clients, rounds int, pace time.Duration) {
	w := &roamCrowd{roamCluster: newRoamCluster(t, roamSpec{members: 3})}
	w.pace = pace
	owners, relay := w.Members[:2], w.Members[2]
	var faults roamFaults
	for kinds := roamKinds(); len(w.roamers) < clients; {
		first := len(w.roamers)
		for _, kind := range kinds[:min(len(kinds), clients-first)] {
			w.add(kind, owners[(first/len(kinds)+len(w.roamers))%2], &faults, w.wantNoError)
		}
		w.await("the clients have sessions", func() bool {
			return !slices.ContainsFunc(w.roamers[first:], func(r *roamer) bool { return r.received.Load() == 0 })
		})
	}
	for round := range rounds {
		owner, other := owners[round%2], owners[1-round%2]
		w.awaitMessages(w.roamers, 5)
		owner.Reload()
		relay.Kill()
		w.LaunchAgain(relay)
		other.ReplaceProgram()
		other.Reload()
		relay.WaitFor(harness.Started, relay.Began, harness.Patience)
		r.say("round %d: a reload, a kill and an upgrade", round+1)
	}
	w.await("every fault has occurred", func() bool {
		return faults[faultReset].Load() > 0 && faults[faultCut].Load() > 0 && faults[faultSilent].Load() > 0 && faults[faultLate].Load() >= int64(clients)
	})
	// A late return to a stream that has ended is a new request, so none may be under way at the end.
	for _, client := range w.roamers {
		client.network.heal()
	}
	w.awaitMessages(w.roamers, 5)
	messages := w.finish()
	for _, failure := range w.failed() {
		t.Log(failure)
	}

	r.goal("messages lost, doubled or reordered; second requests", len(w.failed()) == 0, fmt.Sprintf("%d of %d", len(w.failed()), messages), "0")
	for f := faultReset; f < numFaults; f++ {
		r.fact(f.String(), fmt.Sprint(faults[f].Load()))
	}
	for _, result := range []string{"resumed", "relayed"} {
		n := sumOf("gateway_resumable_returns_total", `"`+result+`"`, owners...)
		r.goal("returns "+result+" by the owners", n > 0, fmt.Sprint(n), "some")
	}
}

func drillRoam(t *testing.T, r *report) { roam(t, r, size(1000), rounds(4), 2*time.Second) }

func TestRoamingClientsMissNothing(t *testing.T) {
	t.Parallel()
	r := &report{drill: "roam"}
	roam(t, r, len(roamKinds()), 1, 20*time.Millisecond)
	if t.Log(r.rows); slices.ContainsFunc(r.rows, row.missed) {
		t.Fail()
	}
}
