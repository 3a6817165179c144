//go:build linux

package compatibility

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Each deployment behaves with this tree as with the latest release, for clients and for backends.
// To compare more, add a probe or a row to [deployments]. To accept a difference, add it to [corrections].
func TestReleasesBehaveAlike(t *testing.T) {
	t.Parallel()
	subjects := []string{optionDefaults}
	for _, d := range slices.Concat(deployments, manualDeployments) {
		subjects = append(subjects, d.name)
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			for _, failure := range d.compare(t, harness.Kzfast(t)) {
				t.Error(failure)
			}
		})
	}
	for subject := range corrections {
		if !slices.Contains(subjects, subject) {
			t.Errorf("corrections names %q, which is not compared", subject)
		}
	}
}

// results has the lines that one program produced for each input.
type results map[string][]string

// A correction accepts one difference from the latest release, whose result was wrong.
type correction struct {
	input   string
	was, is string // all lines that only the release has, and that only this tree has, joined by " | "
	reason  string
}

func (c correction) accepts(d difference) bool {
	return c.reason != "" && d == difference{c.input, c.was, c.is}
}

func (c correction) String() string { return c.input }

// A difference has the lines that only one of two programs produced for an input, as a [correction] does.
type difference struct{ input, was, is string }

func (d difference) String() string {
	return fmt.Sprintf("input: %#q,\nwas: %#q,\nis: %#q,", d.input, d.was, d.is)
}

func differences(was, is results) (list []difference) {
	all := maps.Clone(was)
	maps.Copy(all, is)
	for _, input := range slices.Sorted(maps.Keys(all)) {
		if !slices.Equal(was[input], is[input]) {
			list = append(list, difference{input, subtract(was[input], is[input]), subtract(is[input], was[input])})
		}
	}
	return list
}

// An acceptor is a [correction] or a [scenarioCorrection].
type acceptor interface {
	accepts(difference) bool
	fmt.Stringer
}

// compareResults returns a failure for each difference that is not accepted, and for each correction that matches none.
func compareResults[A acceptor](was, is results, accepted []A) (failures []string) {
	isUsed := make([]bool, len(accepted))
	for _, d := range differences(was, is) {
		if i := slices.IndexFunc(accepted, func(a A) bool { return a.accepts(d) }); i >= 0 {
			isUsed[i] = true
		} else {
			failures = append(failures, fmt.Sprintf("differs from %s:\n%v", harness.Latest.Commit, d))
		}
	}
	for i, a := range accepted {
		if !isUsed[i] {
			failures = append(failures, fmt.Sprintf("the correction for %#q matches no difference, or gives no reason", a))
		}
	}
	return failures
}

// subtract joins the lines of a that remain when each line of b is removed once.
func subtract(a, b []string) string {
	a = slices.Clone(a)
	for _, line := range b {
		if i := slices.Index(a, line); i >= 0 {
			a = slices.Delete(a, i, i+1)
		}
	}
	return strings.Join(a, " | ")
}

func TestCorrectionsMatchExactly(t *testing.T) {
	t.Parallel()
	was, listed := results{"GET /": {"308", "same"}}, []correction{{"GET /", "308", "200", "a loop"}}
	for _, c := range []struct {
		name     string
		is       results
		accepted []correction
		want     int
	}{
		{"equal", was, nil, 0},
		{"listed", results{"GET /": {"200", "same"}}, listed, 0},
		{"not listed", results{"GET /": {"200", "same"}}, nil, 1},
		{"stale", was, listed, 1},
		{"another result", results{"GET /": {"404", "same"}}, listed, 2},
		{"a further change", results{"GET /": {"200", "same", "same"}}, listed, 2},
		{"no reason", results{"GET /": {"200", "same"}}, []correction{{"GET /", "308", "200", ""}}, 2},
		{"a missing and a new input", results{"GET /a": {"200"}}, nil, 2},
	} {
		if got := compareResults(was, c.is, c.accepted); len(got) != c.want {
			t.Errorf("%s: got %q, want %d failures", c.name, got, c.want)
		}
	}
}
