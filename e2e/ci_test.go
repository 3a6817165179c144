//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A run in CI fails when a test that must run was skipped, and for no other.
func TestMustRun(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{
		"=== SKIP: . TestPages/docs/tls.md (0.01s)\n    pages_test.go:9: no root\n": "",
		"=== SKIP: . TestPages/README.md (0.01s)\n    pages_test.go:9: no root\n":   "skipped, but must run: TestPages/README.md, ",
		"=== SKIP: . TestReleasesStart/first (0.00s)\n":                             "skipped, but must run: TestReleasesStart/first, ",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "e2e.skipped"), []byte("=== Skipped\n"+list), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command("../.ci/skipped", dir).CombinedOutput()
		if (err == nil) != (want == "") || !strings.HasPrefix(string(out), want) {
			t.Errorf("for\n%sgot %q, %v; want %q", list, out, err, want)
		}
	}
}

func TestMustRunAcceptsAPassInTheSimulation(t *testing.T) {
	t.Parallel()
	for action, isAccepted := range map[string]bool{"pass": true, "skip": false} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"unit-skipped.skipped": "=== SKIP: . TestWellIsQuiet (0.00s)\n    rig_test.go:9: needs the overlay\n",
			"sample.json":          `{"Action":"` + action + `","Package":"timers","Test":"TestWellIsQuiet"}`,
		} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if out, err := exec.Command("../.ci/skipped", dir).CombinedOutput(); (err == nil) != isAccepted {
			t.Errorf("after a %s in the simulation: got %q, %v", action, out, err)
		}
	}
}

// runStages runs a script with the functions of .ci/stages, and returns its output.
func runStages(t *testing.T, script string) (string, error) {
	cmd := exec.CommandContext(t.Context(), "bash", "-euc", ". ../.ci/stages; "+script)
	cmd.Env = append(os.Environ(), "times="+filepath.Join(t.TempDir(), "times"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// wordsIn returns the lines that are a single word.
func wordsIn(out string) string {
	return strings.Join(regexp.MustCompile(`(?m)^\w+$`).FindAllString(out, -1), " ")
}

func TestCIRepeatsFailedTestsAloneAtTheEnd(t *testing.T) {
	t.Parallel()
	for _, width := range []string{"1", "4"} {
		out, err := runStages(t, `a() { stage a ../.ci/alone sh -c 'echo begin; sleep 0.5; echo end'; }
			b() { a; }
			c() { sleep 0.5; echo busy; }
			d() { c; }
			lanes `+width+` a b c d`)
		if err != nil || wordsIn(out) != "busy busy begin end begin end" {
			t.Errorf("width %s: the lanes overlap: %v\n%s", width, err, out)
		}
	}
}

func TestCIStartsALaneAsSoonAsAnotherEnds(t *testing.T) {
	t.Parallel()
	out, err := runStages(t, `long() { for _ in {1..600}; do [ -e "$times.done" ] || sleep 0.1; done; echo long; }
		short() { sleep 0.5; echo short; }
		next() { echo next; touch "$times.done"; }
		lanes 2 long short next`)
	if err != nil || wordsIn(out) != "short next long" {
		t.Errorf("got %v and\n%s", err, out)
	}
}

func TestCIGoesOnAfterAFailedStage(t *testing.T) {
	t.Parallel()
	const row = ` +\d+:\d\d  CPU +\d+:\d\d`
	for first, want := range map[string]string{
		"stage one true":  "==== one" + row + "  passed\n==== two" + row + "  passed\n",
		"stage one false": "==== one" + row + "  FAILED\n==== two" + row + "  passed\n",
		"false":           "==== a FAILED\n",
	} {
		out, err := runStages(t, "a() { "+first+"; stage two true; }; lanes 1 a; stage last true; passed")
		want = "\n\n" + want + "==== last" + row + "  passed\n==== total" + row + "\n$"
		if (err != nil) != strings.Contains(want, "FAILED") || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s: got %v and\n%s", first, err, out)
		}
	}
}
