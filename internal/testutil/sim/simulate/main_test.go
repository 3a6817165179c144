//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

func TestMain(m *testing.M) {
	if isWorker() {
		os.Exit(serve(toyFamilies()))
	}
	os.Exit(m.Run())
}

func toyFamilies() []scenario.Family {
	served := 0
	return []scenario.Family{{
		Name: "toy",
		Dimensions: []scenario.Dimension{
			{Name: "path", Values: []string{"direct", "relay", "tunnel"}},
			{Name: "event", Values: []string{"none", "reload", "stop"}},
			{Name: "size", Values: []string{"1", "2", "3", "4"}},
		},
		Exclusions: []scenario.Exclusion{{When: "path=direct event=stop", Reason: "nothing can be stopped"}},
		Run: func(s scenario.Scenario) (o scenario.Outcome) {
			for i := range 100 {
				o.Timeline = append(o.Timeline, fmt.Sprint("step ", i))
			}
			var part scenario.Outcome
			if s.Is("size", "3", "4") {
				o.Excuse("large")
				part.Excuse("large")
			}
			if s.Is("size", "4") {
				part.Excuse("largest")
				part.Count("four")
			}
			o.Add("part", part)
			if !s.Is("path", "direct") && s.Is("event", "stop") {
				o.Failf("lost", "%s bytes are lost", s.Get("size"))
			}
			return o
		},
	}, {
		Name:       "worker",
		Dimensions: []scenario.Dimension{{Name: "does", Values: []string{"nothing", "panic", "hang", "count"}}},
		Run: func(s scenario.Scenario) (o scenario.Outcome) {
			served++
			fmt.Println("output of", s.Get("does"))
			switch s.Get("does") {
			case "panic":
				panic("broken")
			case "hang":
				time.Sleep(time.Hour)
			case "count":
				o.Timeline = []string{fmt.Sprint("served ", served)}
				if served > maxWorkerScenarios || os.Getenv("GOMAXPROCS") != "1" {
					o.Failf("unfit", "the worker has served %d scenarios", served)
				}
			}
			return o
		},
	}}
}

// simulate runs the command in an empty directory, with a list of known faults.
func simulate(t *testing.T, ctx context.Context, known string, args ...string) (status int, output string) {
	t.Chdir(t.TempDir())
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	if err := os.WriteFile("known.txt", []byte(known), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	status = run(ctx, append([]string{"-known=known.txt", "-seed=1"}, args...), toyFamilies(), &out, &out)
	if left, _ := os.ReadDir(temp); len(left) > 0 {
		t.Errorf("temporary files are left: %v", left)
	}
	return status, out.String()
}

func TestCommand(t *testing.T) {
	const relay, both = "a-1 | toy | lost | path=relay | Lost.\n", "a-1 | toy | lost | event=stop | Lost.\n"
	for _, c := range []struct {
		name, known string
		args        []string
		status      int
		want        []string // regular expressions
	}{
		{"failure is shrunk", "", []string{"-family=toy", "-pairs"}, exitFindings,
			[]string{`FAIL lost: 1 bytes are lost`, `make simulate SCENARIO='toy \d+ path=relay event=stop'`, `41 lines omitted`, `pairs 32 of 32`}},
		{"shrinking avoids known faults", relay, []string{"-family=toy", "-count=32"}, exitFindings,
			[]string{`SCENARIO='toy \d+ path=tunnel event=stop'`, `4  a-1`, `triples 32 of 32`}},
		{"no shrinking", "", []string{"-family=toy", "-pairs", "-shrink=0"}, exitFindings, []string{`not shrunk`}},
		{"known faults pass", both + "a-2 | toy | late | | Late.", []string{"-family=toy", "-count=32", "-workers=3", "-stale"}, exitClean,
			[]string{`8  a-1`, `0  a-2`, `never matched: line 2: a-2`, `ok: 32 scenarios`}},
		{"known faults are shown", both, []string{"-family=toy", "-pairs", "-show-known"}, exitClean, []string{`known\(a-1\) lost: 1 bytes`}},
		{"exceptions are counted", both, []string{"-family=toy", "-count=32"}, exitClean,
			[]string{`exceptions: in 16 of 32 scenarios \(50.0%\)\n +16  large\n +8  largest\n +other counts:\n +8  four\n`}},
		{"exceptions of one scenario", "", []string{"-scenario=toy 7 size=4"}, exitClean, []string{`exception: largest\ncounted: four`}},
		{"list", "", []string{"-family=toy", "-count=32", "-list"}, exitFindings,
			[]string{`(FAIL lost \| toy \d+ path=\w+ event=stop size=\d \| .*\n){8}`, `all match: path!=direct event=stop\n`}},
		{"filter selects the family", "", []string{"-only=event!=stop", "-duration=50ms"}, exitClean, []string{`toy: \d+ scenarios`}},
		{"uncovered pairs", both, []string{"-family=toy", "-count=1"}, exitClean, []string{`not covered: \w+=\w+ \w+=\w+`, `and 24 more pairs`}},
		{"one scenario", "", []string{"-scenario=toy 7 path=tunnel event=stop"}, exitFindings, []string{`size=1`, `step 50`, `FAIL lost`}},
		{"crash", "", []string{"-only=does=nothing,panic", "-count=20"}, exitFindings, []string{`FAIL crash: .*panic: broken`, `\.txt\n +output of panic`, `20 scenarios`}},
		{"hang", "", []string{"-scenario=worker 1 does=hang", "-timeout=1s"}, exitFindings, []string{`FAIL hang`, `SIGQUIT`}},
		{"workers are replaced", "", []string{"-only=does=count", "-count=700"}, exitClean, nil},
		{"repeat", both, []string{"-family=toy", "-count=2", "-repeat=4"}, exitClean, []string{`(workers: +4 runs; .* 4 with an identical timeline\n.*){2}`}},
		{"repeat finds shared state", "", []string{"-only=does=count", "-count=1", "-repeat=2"}, exitClean,
			[]string{`again: served 2`, `fresh .* 1 with an identical timeline`, `used .* 0 with an identical timeline`}},
		{"describe", "", []string{"-describe"}, exitClean, []string{`path: direct relay tunnel`, `nothing can be stopped`}},
		{"excluded scenario", "", []string{"-scenario=toy 7 event=stop"}, exitError, []string{`nothing can be stopped`}},
		{"unknown family", "", []string{"-family=toys"}, exitError, []string{`no family "toys"`}},
		{"invalid filter", "", []string{"-only=path=air"}, exitError, []string{`path has no value "air"`}},
		{"invalid list", "\na-1 | toy | lost | way=relay | Lost.", nil, exitError, []string{`known.txt:2: toy has no dimension "way"`}},
		{"no workers", "", []string{"-workers=0"}, exitError, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			status, output := simulate(t, t.Context(), c.known, c.args...)
			if status != c.status {
				t.Errorf("exit status %d, want %d", status, c.status)
			}
			for _, want := range c.want {
				if !regexp.MustCompile(want).MatchString(output) {
					t.Errorf("the output does not match %s", want)
				}
			}
			t.Log(output)
		})
	}
}

func TestScenariosDoNotDependOnWorkers(t *testing.T) {
	findings := func(workers string) []string {
		_, output := simulate(t, t.Context(), "", "-family=toy", "-count=100", "-list", "-workers", workers)
		return slices.Sorted(slices.Values(regexp.MustCompile(`FAIL lost \|.*`).FindAllString(output, -1)))
	}
	if one, three := findings("1"), findings("3"); len(one) == 0 || !slices.Equal(one, three) {
		t.Errorf("one worker finds %q, three find %q", one, three)
	}
}

func TestFiles(t *testing.T) {
	simulate(t, t.Context(), "", "-family=toy", "-pairs", "-workers=2", "-cpuprofile=cpu.pprof")
	data, _ := os.ReadFile("cpu.pprof")
	if _, err := profile.ParseData(data); err != nil {
		t.Errorf("CPU profile: %v", err)
	}
	files, _ := filepath.Glob("bin/timelines/toy-lost-*.txt")
	if len(files) != 1 {
		t.Fatalf("timelines: %q, want one", files)
	}
	if data, _ := os.ReadFile(files[0]); strings.Count(string(data), "step ") != 100 {
		t.Errorf("the timeline is not whole:\n%s", data)
	}
}

func TestInterruptIsNoFinding(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if status, output := simulate(t, ctx, "", "-only=does=hang"); status != exitError || !strings.Contains(output, "0 failed") {
		t.Errorf("exit status %d, want %d and a summary:\n%s", status, exitError, output)
	}
}

func TestFamiliesAndKnownFaultsAreValid(t *testing.T) {
	sim := &simulation{options: options{knownFile: "../known.txt"}, families: families()}
	if err := sim.load(); err != nil {
		t.Error(err)
	}
}
