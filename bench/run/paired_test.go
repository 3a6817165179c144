package run

import (
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

// A driftingMachine changes its speed by a third within two seconds.
type driftingMachine struct{ now time.Duration }

// server returns a side whose operations cost so many microseconds at the machine's mean speed.
func (m *driftingMachine) server(cost float64, length time.Duration) *side {
	return &side{turn: func() (*load.Result, error) {
		var done float64
		for end := m.now + length; m.now < end; m.now += time.Millisecond {
			done += 1000 / cost * (1 + math.Sin(m.now.Seconds()*math.Pi/2)/6)
		}
		return &load.Result{Messages: int64(done), ServerCPU: length}, nil
	}}
}

// onDriftingMachine compares a kzfast with its control, and with a base than which it costs 3% more.
func onDriftingMachine(t *testing.T, length time.Duration) *Report {
	var m driftingMachine
	r := new(Report)
	for round := range 20 {
		sides := []*side{m.server(10.3, length), m.server(10.3, length), m.server(10, length)}
		takeTurns(t.Context(), sides, int(600*time.Millisecond/length))
		for i, server := range []string{own, twin, otherCheckout} {
			r.Samples = append(r.Samples, sides[i].sample("busy", server, round))
		}
	}
	return r
}

func TestShortTurnsCancelDriftAndShowThreePercent(t *testing.T) {
	got := onDriftingMachine(t, 30*time.Millisecond).ratioTo("busy", otherCheckout, cpuTime)
	if got.Low < 1.02 || got.High > 1.04 || fromOne(got.Control) > 0.005 {
		t.Errorf("turns of 30 ms: got %#v, want 1.03 and a control of 1", got)
	}
	got = onDriftingMachine(t, 600*time.Millisecond).ratioTo("busy", otherCheckout, cpuTime)
	if got.High-got.Low < 0.03 {
		t.Errorf("turns of 600 ms: got %#v, so this machine does not drift", got)
	}
}

func TestTurnsAreShuffledAndEven(t *testing.T) {
	var order []byte
	var sides []*side
	for _, name := range []byte("abc") {
		sides = append(sides, &side{turn: func() (*load.Result, error) {
			order = append(order, name)
			return new(load.Result), nil
		}})
	}
	takeTurns(t.Context(), sides, 300)
	seen := map[string]bool{}
	for cycle := range slices.Chunk(order, 3) {
		seen[string(cycle)] = true
		if string(slices.Sorted(slices.Values(cycle))) != "abc" {
			t.Fatalf("the cycle %s leaves a server out", cycle)
		}
	}
	if len(seen) != 6 {
		t.Errorf("got the orders %v, want all six", seen)
	}
}

func TestDeferredWorkCountsAndClosingDoesNot(t *testing.T) {
	const work, closing, timer = 100, 5000, 7
	used := time.Hour
	server := &side{
		meter: &meter{read: func() (time.Duration, error) { return used, nil }},
		turn: func() (*load.Result, error) {
			used += work + closing
			return &load.Result{Messages: 1, ServerCPU: work}, nil
		},
	}
	other := &side{turn: func() (*load.Result, error) {
		used += timer
		return new(load.Result), nil
	}}
	takeTurns(t.Context(), []*side{server, other}, 10)
	if server.sum.Messages != 10 || server.sum.ServerCPU != 10*(work+timer) {
		t.Errorf("got %v for %d messages", server.sum.ServerCPU, server.sum.Messages)
	}
}

func TestFailedServerLeavesTheOthersTheirTurns(t *testing.T) {
	var attempts int
	broken := &side{turn: func() (*load.Result, error) {
		attempts++
		return nil, errors.New("wrong echo")
	}}
	healthy := new(driftingMachine).server(10, time.Millisecond)
	takeTurns(t.Context(), []*side{broken, healthy}, 5)
	if got := broken.sample("busy", "nginx", 0).Error; got != "wrong echo" || attempts != 1 || healthy.sum.ServerCPU != 5*time.Millisecond {
		t.Errorf("got %q after %d turns, and %v for the other server", got, attempts, healthy.sum.ServerCPU)
	}
}

func TestIntervalFollowsStudent(t *testing.T) {
	// The logarithms have a mean of 0 and a standard deviation of 0.1, so the margin is 4.303 × 0.1 / √3.
	if got := seriesOf([]float64{math.Exp(-0.1), 1, math.Exp(0.1)}).estimate().String(); got != "1.000× (0.780–1.282)" {
		t.Errorf("got %s", got)
	}
	if got := studentT(30); math.Abs(got-2.042) > 0.01 {
		t.Errorf("30 degrees of freedom: got %v", got)
	}
}

func TestVerdict(t *testing.T) {
	for name, want := range map[string]ratio{
		"clearly cheaper":           {0.95, 0.92, 0.98, 1.01, won},
		"clearly dearer":            {1.05, 1.02, 1.08, 0.99, lost},
		"far beyond a poor control": {2, 1.5, 2.6, 1.2, lost},
		"certain but small":         {0.97, 0.96, 0.98, 1, tied},
		"narrow around 1":           {1.04, 0.99, 1.09, 1, tied},
		"no more than its control":  {0.95, 0.92, 0.98, 1.06, tied},
		"wide around 1":             {1, 0.8, 1.25, 1, unresolved},
		"probably cheaper":          {0.8, 0.63, 1.01, 1, unresolved},
		"narrow with a bad control": {1, 0.99, 1.01, 0.85, unresolved},
		"a single round":            {0.2, 0, 0, 1.02, won},
		"no control":                {0.6, 0.55, 0.65, 0, won},
	} {
		if got := want.judge(); got != want.Outcome {
			t.Errorf("%s: got %s, want %s", name, got, want.Outcome)
		}
	}
}

// roundsAt returns a sample for each cost.
func roundsAt(row, server string, costs ...float64) (samples []Sample) {
	for i, cost := range costs {
		samples = append(samples, costing(row, server, i+1, cost))
	}
	return samples
}

func TestFurtherRoundsGoToWideIntervalsAndClosePeers(t *testing.T) {
	r := &Report{Samples: slices.Concat(
		roundsAt("echo", own, 10, 10, 10), roundsAt("echo", "uwebsockets", 10, 10.1, 10),
		roundsAt("busy", own, 10, 10, 10), roundsAt("busy", "nginx", 18, 20, 22),
		roundsAt("busy", tunedNginx, 22), roundsAt("busy", "haproxy", 30), roundsAt("busy", tunedHAProxy, 25))}
	b := &Bench{Rounds: 12, SavesTime: true, Workloads: []string{"echo", "busy"}}
	if due := b.dueContests(oneLoop, leastRounds-1, r); len(due) != 2 {
		t.Errorf("%d rows play the rounds that all need", len(due))
	}
	if due := b.dueContests(oneLoop, leastRounds, r); len(due) != 1 || !slices.Equal(due[0].peers, nginxPeers) {
		t.Errorf("got %+v, want busy with both nginx", due)
	}
}

func TestEveryRowHasAControlAndTheBase(t *testing.T) {
	b := &Bench{Binaries: map[string]string{otherCheckout: "old"}, Servers: []string{"nginx"}, Log: io.Discard}
	for _, c := range contests() {
		got := strings.Join(b.serversOf(c), " ")
		if c.setup != cluster && !strings.HasPrefix(got, "kzfast kzfast-twin base") {
			t.Errorf("%s has the servers %s", c.name, got)
		}
	}
}

func TestNotesCountControlsAndNameRegressions(t *testing.T) {
	wantAll(t, headlineOf(slices.Concat(
		roundsAt("busy", own, 21, 21, 21), roundsAt("busy", twin, 21, 21, 21), roundsAt("busy", otherCheckout, 20, 20, 20),
		roundsAt("echo", own, 21, 21, 21), roundsAt("echo", twin, 23, 23, 23), roundsAt("echo", otherCheckout, 20, 20, 20),
		roundsAt("page", own, 20, 20, 20), roundsAt("page", twin, 20, 20, 20), roundsAt("page", otherCheckout, 22, 22, 22))),
		"2 of 3 controls are within 3% of 1.", "worse, of 3: message under load (`busy`, 1.050×). ",
		"within their noise: message echoed without a backend (`echo`, 1.050×).")
}
