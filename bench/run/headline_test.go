package run

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

func headlineOf(samples []Sample) string {
	var s strings.Builder
	(&Report{Samples: samples}).WriteHeadline(&s)
	return strings.Join(strings.Fields(s.String()), " ")
}

func costing(workload, server string, round int, perMillion float64) Sample {
	s := cpu(server, round, perMillion)
	s.Workload = workload
	return s
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
}

func TestHeadlineComparesWithinRounds(t *testing.T) {
	var samples []Sample
	for round := range 21 {
		machine := float64(10 + 10*(round%3)) // its speed changes threefold
		samples = append(samples,
			costing("busy", "kzfast-ws", round, machine*(0.68+float64(round)/100)), costing("busy", "nginx", round, machine),
			costing("busy-tls", "kzfast-ws", round, machine*(0.66+float64(round)/100)), costing("busy-tls", "nginx", round, machine),
			costing("echo", "kzfast", round, machine*1.1), costing("echo", "uwebsockets", round, machine),
			costing("control", "kzfast-ws", round, machine*1.2), costing("control", twin, round, machine))
	}
	samples = append(samples, Sample{Workload: "busy", Server: "haproxy", Error: "wrong echo"})
	wantAll(t, headlineOf(samples),
		"| 0.78 (0.73-0.83) | - | ≤ 0.85 | met | 21 |",
		"| 0.76 (0.71-0.81) | - | ≤ 0.75 | **missed**, within noise | 21 |",
		"| 1.10 (1.10-1.10) to uWebSockets | - | ≤ 0.95 | **missed** | 21 |",
		"| 1.20 (1.20-1.20) | - | 1.00 ± 0.05 | **missed** | 21 |",
		"FAILED: busy, haproxy: wrong echo")
}

func TestMedianIntervalFollowsTheSignTest(t *testing.T) {
	for rounds, want := range map[int][2]float64{6: {1, 6}, 10: {2, 9}, 20: {6, 15}} {
		s := series{}
		for i := range rounds {
			s[i] = float64(i + 1)
		}
		if low, high := s.interval(); [2]float64{low, high} != want {
			t.Errorf("%d rounds: got ranks %v to %v, want %v", rounds, low, high, want)
		}
	}
	if got := (series{1: 0.1, 2: 0.1}).verdict(1, false); got != "met, within noise" {
		t.Errorf("two rounds: got %q", got)
	}
}

func TestGoodputCountsOnlyUnderFullLoad(t *testing.T) {
	for arrived, want := range map[int64]string{1250: "| met, within noise |", 900: "| load too low |"} {
		probe := costing(capacityWorkload, "kzfast-ws", 1, 2000)
		probe.Result.Options.Mode, probe.Result.KeyExchange = load.Handshake, "X25519"
		storm := Sample{Workload: "overload", Server: "kzfast-ws", Round: 1, Result: &load.Result{Messages: 450, Arrived: arrived, Elapsed: time.Second}}
		wantAll(t, headlineOf([]Sample{probe, storm}), "| 90% (90-90) | - | - | ≥ 80% "+want, "negotiated: kzfast X25519.", "**Fallback**")
	}
}

func TestTurnOrderFavoursNoServer(t *testing.T) {
	var seen [][]int
	for round := range 6 {
		order := turnOrder(round, 3)
		if slices.ContainsFunc(seen, func(o []int) bool { return slices.Equal(o, order) }) {
			t.Errorf("round %d repeats the order %v", round, order)
		}
		seen = append(seen, order)
	}
}

func TestHeadlineLeavesTheSummaryAlone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "B.md")
	rest := "\n" + summaryMarks.begin + "\nrates\n" + summaryMarks.end + "\n"
	if err := os.WriteFile(path, []byte(headlineMarks.begin+"\nstale\n"+headlineMarks.end+rest), 0o644); err != nil {
		t.Fatal(err)
	}
	r := &Report{Samples: []Sample{costing("busy", "kzfast-ws", 1, 8), costing("busy", "nginx", 1, 10)}}
	if err := r.WriteHeadlineMarkdown(path); err != nil {
		t.Fatal(err)
	}
	if text := file(path) + "\n"; !strings.HasSuffix(text, rest) || strings.Contains(text, "stale") || !strings.Contains(text, "0.80") {
		t.Errorf("got\n%s", text)
	}
}
