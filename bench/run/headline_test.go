package run

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/bench/proc"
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
			costing("busy", own, round, machine*(0.68+float64(round)/100)), costing("busy", "nginx", round, machine),
			costing("busy-tls", own, round, machine*(0.66+float64(round)/100)), costing("busy-tls", "nginx", round, machine),
			costing("message-64k", own, round, machine), costing("message-64k", "nginx", round, 2*machine), costing("message-64k", tunedNginx, round, machine/2),
			costing("echo", own, round, machine*1.1), costing("echo", "uwebsockets", round, machine),
			costing("public", own, round, machine*1.2), costing("public", secondLoad, round, machine))
	}
	samples = append(samples, Sample{Workload: "busy", Server: "haproxy", Error: "wrong echo"})
	wantAll(t, headlineOf(samples),
		"| **kzfast** | nginx | tuned nginx | HAProxy | other | goal | result |",
		"| 0.778× (0.750–0.806) | | FAILED | | ≤ 0.9× the better peer | FAILED |",
		"| 0.758× (0.730–0.786) | | | | ≤ 0.75× nginx | **missed**, within noise |",
		"| 0.500× (0.500–0.500) | 2.000× (2.000–2.000) | | | ≤ 1× the better peer | **missed** |",
		"| uWebSockets: 1.100× (1.100–1.100) | ≤ 0.95× uWebSockets | **missed** |",
		"| the member's address: 1.200× (1.200–1.200) | 1× ± 0.03 | **missed** |",
		"- FAILED: busy, haproxy: wrong echo")
}

func TestHeadlineShowsFiguresThatAreNoRatios(t *testing.T) {
	woken := func(server string, n int64) Sample {
		return Sample{Workload: "wakeups", Server: server, Round: 1, Result: &load.Result{Wakeups: n, Elapsed: 2 * time.Second}}
	}
	upgraded := &load.Result{Options: load.Options{Conns: 10, Extra: 990}, Latency: &load.Latency{Max: 12000}}
	wantAll(t, headlineOf([]Sample{woken(own, 1210), woken("nginx", 0), {Workload: "upgrade", Server: own, Round: 1, Result: upgraded}}),
		"| `wakeups` | 605 | 0 | ≤ 30 | **missed** |", "| `upgrade` | 12 µs | | ≤ 14 µs | met |")
}

func TestEvictedProgramPagesDoNotHideMemory(t *testing.T) {
	m := &load.Memory{Before: proc.Memory{RSS: 9e6, Anonymous: 1e6}, Held: proc.Memory{RSS: 9.2e6, Anonymous: 1.6e6}}
	r := &load.Result{Options: load.Options{Conns: 1000}, Memory: m}
	wantAll(t, headlineOf([]Sample{{Workload: "idle-tls", Server: own, Round: 1, Result: r}}), "| 600 B | ≤ 550 B | **missed** |")
}

func TestHeadlineComparesWithAnotherCheckout(t *testing.T) {
	r := &Report{Samples: []Sample{costing("page", own, 1, 30), costing("page", otherCheckout, 1, 20)}}
	wantAll(t, headlineOf(r.Samples), "| **kzfast** | base |", "| `page` | 30 µs | 1.500× |")
	path := filepath.Join(t.TempDir(), "r.txt")
	if err := r.WriteHeadlineStat(path); err != nil {
		t.Fatal(err)
	}
	wantAll(t, file(path), "Benchmark/workload=page/server=base 1 2e+04 cpu-ns/op")
}

func TestRowsAreSelectedByNameOrFamily(t *testing.T) {
	for name, want := range map[string]string{"busy": "busy", "control": "busy", "page": "page page-h2load", "message": "message-64k message-64k-tls", "calm-200": "calm-200", "tls": "tls-full tls-full-http tls-resumed", "echo-16k": ""} {
		b := &Bench{Workloads: []string{name}}
		var got []string
		for _, c := range b.contests() {
			got = append(got, c.name)
		}
		if err := b.CheckHeadline(); strings.Join(got, " ") != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %v, %v; want %q", name, got, err, want)
		}
	}
}

func TestEveryGoalNamesAPeerOfItsRow(t *testing.T) {
	for _, c := range contests() {
		for _, l := range c.lines {
			if l.goal.peer != "" && l.goal.peer != betterPeer && l.goal.peer != otherCheckout && !slices.Contains(c.peers, l.goal.peer) {
				t.Errorf("%s: the goal is relative to %s, which does not take part", c.name, l.goal.peer)
			}
		}
	}
}

func TestMissingPeerAndRejectedOptionAreNamed(t *testing.T) {
	b := &Bench{Root: t.TempDir(), Out: t.TempDir(), Log: io.Discard, Rounds: 1, Workloads: []string{"page-gzip"}}
	// This kzfast rejects a file in which the option is no longer a comment.
	script := "#!/bin/sh\nwhile read -r l; do case $l in '<properties><kz:compression>'*) echo 'not known; expected: a, b'; exit 255;; esac; done <\"$2\"\n"
	if err := os.WriteFile(b.bin(own), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", "")
	if e := b.newEntrant(t.Context(), own, oneLoop); e.leftOut != "" {
		t.Errorf("without compression, kzfast is left out: %s", e.leftOut)
	}
	samples, err := b.runStage(t.Context(), compression, b.contests(), 0)
	if err != nil {
		t.Fatal(err)
	}
	peer := b.newEntrant(t.Context(), tunedHAProxy, oneLoop)
	wantAll(t, headlineOf(append(samples, Sample{Workload: "page", Server: peer.name, LeftOut: peer.leftOut})),
		"| `page-gzip` | left out | | ≤ 1× nginx | not measured |",
		"- Left out: kzfast: `kzfast check` rejects the configuration: not known -",
		"- Left out: haproxy-tuned: haproxy is not installed (apt-get install haproxy)")
}

func TestNginxCompressesAtTheNearestSize(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		size, level := 11200, 0
		if _, err := fmt.Sscanf(r.URL.Path, "/origin/%d/", &level); err == nil {
			size = 14000 - 1000*level
		}
		w.Write(make([]byte, size))
	}))
	defer server.Close()
	options := []load.Options{{URL: server.URL + "/origin/a"}, {URL: server.URL + "/origin/a"}}
	note := matchCompression(t.Context(), []*entrant{{name: own}, {name: "nginx"}}, options)
	wantAll(t, options[1].URL+" "+note, "/origin/3/a kzfast compressed the page to 11.2 kB, nginx to 11.0 kB at level 3.")
}

func TestServerThatDropsLogLinesFails(t *testing.T) {
	b := &Bench{Out: t.TempDir()}
	b.write("kzfast.access.log", "1\n")
	b.write("kzfast.access-rotated.log", "2\n3\n")
	b.write("nginx.access.log", "1\n2\n")
	samples := []Sample{{Server: own, Result: &load.Result{Messages: 3}}, {Server: "nginx", Result: &load.Result{Messages: 3}}}
	synctest.Test(t, func(t *testing.T) { b.checkAccessLogs(t.Context(), []*entrant{{name: own}, {name: "nginx"}}, samples) })
	if samples[0].Error != "" || samples[1].Error != "the access log has 2 lines for 3 responses" {
		t.Errorf("got errors %q and %q", samples[0].Error, samples[1].Error)
	}
}

func TestGoodputCountsOnlyUnderFullLoad(t *testing.T) {
	for arrived, want := range map[int64]string{1250: "| met |", 900: "| load too low |"} {
		r := &load.Result{Options: load.Options{Mode: load.Overload, Rate: 1250, Hybrid: arrived == 1250}, KeyExchange: "X25519", Messages: 450, Arrived: arrived, Elapsed: time.Second}
		exchange := map[bool]string{true: "clients: kzfast X25519.", false: "**Fallback**"}[r.Options.Hybrid]
		wantAll(t, headlineOf([]Sample{{Workload: "overload", Server: own, Round: 1, Result: r}}), "| 90% | ≥ 80% "+want, "a second: kzfast 500 (", exchange)
	}
}

func TestHeadlineLeavesOtherTablesAlone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "B.md")
	rest := "\n" + tunnelMarks.begin + "\nrates\n" + tunnelMarks.end + "\n"
	if err := os.WriteFile(path, []byte(headlineMarks.begin+"\nstale\n"+headlineMarks.end+rest), 0o644); err != nil {
		t.Fatal(err)
	}
	r := &Report{Samples: []Sample{costing("busy", own, 1, 8), costing("busy", "nginx", 1, 10)}}
	if err := r.WriteHeadlineMarkdown(path); err != nil {
		t.Fatal(err)
	}
	if text := file(path) + "\n"; !strings.HasSuffix(text, rest) || strings.Contains(text, "stale") || !strings.Contains(text, "0.80") {
		t.Errorf("got\n%s", text)
	}
}

func TestHeadlineSaysWhetherAnIdleConnectionHasGrown(t *testing.T) {
	var samples []Sample
	for row, sizes := range map[string][3]int64{"idle": {205, 190, 200}, "idle-tls": {620, 630, 600}, "idle-proxy": {700, 950, 900}} {
		for i, server := range []string{own, twin, otherCheckout} {
			r := &load.Result{Options: load.Options{Conns: 1}, Memory: &load.Memory{Held: proc.Memory{RSS: sizes[i]}}}
			samples = append(samples, Sample{Workload: row, Server: server, Round: 1, Result: r})
		}
	}
	wantAll(t, headlineOf(samples), "`idle` no larger (205 and 190 B against 200); `idle-tls` **larger** (620 and 630 B against 600); `idle-proxy` unresolved")
}
