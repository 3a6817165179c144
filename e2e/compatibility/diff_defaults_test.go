//go:build linux

package compatibility

import (
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// optionDefaults is the key in [corrections] for the defaults of options.
const optionDefaults = "defaults of options"

// Every option of the latest release keeps its default in every version of the defaults, including those that no request
// shows, such as timeouts. A new option has the same default in all versions.
func TestReleasesOptionDefaults(t *testing.T) {
	t.Parallel()
	for _, failure := range compareDefaults(t, harness.Kzfast(t)) {
		t.Error(failure)
	}
}

func compareDefaults(t *testing.T, program string) (failures []string) {
	t.Helper()
	was, is := defaultsOf(t, harness.Latest.Program(t)), defaultsOf(t, program)
	if len(was) < 300 {
		t.Fatalf("found only %d options of %s", len(was), harness.Latest.Commit)
	}
	maps.DeleteFunc(is, func(option string, defaults []string) bool {
		return was[option] == nil && !slices.ContainsFunc(defaults, versionedDefault.MatchString)
	})
	return compareResults(was, is, corrections[optionDefaults])
}

var (
	optionRow = regexp.MustCompile("^\\| `([^`]+)` \\| .*? \\| (.*?) \\| .* \\|$")
	// versionedDefault matches a default that depends on the version of kz:defaults.
	versionedDefault = regexp.MustCompile(`with defaults \d`)
)

// defaultsOf returns the default of each option. 'kzfast types' prints them from the rows that the loader applies.
func defaultsOf(t *testing.T, program string) results {
	t.Helper()
	defaults, block := make(results), ""
	for line := range strings.SplitSeq(harness.Output(t, exec.Command(program, "types")), "\n") {
		if name, ok := strings.CutPrefix(line, "## "); ok {
			block = name
		} else if m := optionRow.FindStringSubmatch(line); m != nil {
			option := block + "/" + m[1]
			defaults[option] = append(defaults[option], m[2])
		}
	}
	return defaults
}

// changedDefaults changes three defaults without a version: one that clients see, one that only backends see, and a timeout.
// It also changes one of version 1.5.
var changedDefaults = []harness.Change{
	{File: "conf/directory.go", Before: `oneOf("kz:range", "off"`, After: `oneOf("kz:range", "on"`},
	{File: "conf/httpproxy.go", Before: `oneOf("use-forwarded", "ignore"`, After: `oneOf("use-forwarded", "inject"`},
	{File: "conf/httpproxy.go", Before: `"kz:response.timeout", Interval, "60 s"`, After: `"kz:response.timeout", Interval, "61 s"`},
	{File: "conf/gateway.go", Before: `since(KzfastFile, "3"`, After: `since(KzfastFile, "4"`},
}

// The comparison fails when a default is changed.
//
//ci:slow
func TestReleasesLaterDefaultsAreCaught(t *testing.T) {
	buildThenParallel(t, withBreakingChanges)
	for subject, wanted := range map[string][]string{
		optionDefaults:      {"/kz:range", "/use-forwarded", "/kz:response.timeout", "/kz:drain.failure.threshold"},
		"static files":      {"is: `status 206"},
		"stripped prefixes": {"backend X-Forwarded-For: 127.0.0.1"},
	} {
		t.Run(subject, func(t *testing.T) {
			compare := compareDefaults
			if i := slices.IndexFunc(deployments, func(d deployment) bool { return d.name == subject }); i >= 0 {
				compare = deployments[i].compare
			}
			failures := strings.Join(compare(t, withBreakingChanges.program), "\n")
			for _, want := range wanted {
				if !strings.Contains(failures, want) {
					t.Errorf("no failure mentions %q:\n%s", want, failures)
				}
			}
		})
	}
}
