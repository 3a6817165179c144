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

// Every option has the default that it has in the latest release with defaults 1.5, including those that no request shows,
// such as timeouts. In a KAAZING file, [keptInKaazingFiles] have the one that they have there without a version.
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
	maps.DeleteFunc(is, func(option string, _ []string) bool { return was[option] == nil })
	return compareResults(was, is, corrections[optionDefaults])
}

// versionsSection is where the latest release's 'kzfast types' lists what each version of the defaults changes.
const versionsSection = "Versions of the defaults"

// retiredOptions are ignored by this tree, which always does what defaults 1.5 selected.
var retiredOptions = []string{"kz:connect.resend", "kz:validators", "kz:handover.websockets", "kz:idle.connections", "kz:forwarded.keep"}

var keptInKaazingFiles = []string{
	"kz:connect.host", "kz:connect.request", "use-forwarded", "kz:forwarded.header", "ws.maximum.message.size", "kz:dot.paths",
	"welcome-file", "kz:connect.policy", "kz:log.timestamps",
}

var (
	optionRow = regexp.MustCompile("^\\| `([^`]+)` \\| .*? \\| (.*?) \\| .* \\|$")
	// versionedDefault is how the latest release shows a default that depends on kz:defaults.
	versionedDefault = regexp.MustCompile(`^([^;]+);(?:.*;)? (.+) with defaults 1\.\d$`)
	// conditionalDefault and kaazingDefault are how this tree shows one that depends on the service, or on the kind of file.
	conditionalDefault = regexp.MustCompile(`^(.+?) (?:if|unless|between|with|in|for) .*; otherwise `)
	kaazingDefault     = regexp.MustCompile(`^(.*); (.+) in a KAAZING file$`)
)

// defaultsByKind returns the default in a kzfast file and, if it has its own, in a KAAZING file.
func defaultsByKind(option, text string) []string {
	var original []string
	if m := versionedDefault.FindStringSubmatch(text); m != nil {
		if text = m[2]; slices.Contains(keptInKaazingFiles, option) {
			original = []string{"KAAZING file: " + m[1]}
		}
	}
	if m := kaazingDefault.FindStringSubmatch(text); m != nil {
		text, original = m[1], []string{"KAAZING file: " + m[2]}
	}
	if m := conditionalDefault.FindStringSubmatch(text); m != nil {
		text = m[1]
	}
	return append(original, text)
}

// defaultsOf returns the default of each option. 'kzfast types' prints them from the rows that the loader applies.
func defaultsOf(t *testing.T, program string) results {
	t.Helper()
	defaults, block := make(results), ""
	for line := range strings.SplitSeq(harness.Output(t, exec.Command(program, "types")), "\n") {
		if name, ok := strings.CutPrefix(line, "## "); ok {
			block = name
		} else if m := optionRow.FindStringSubmatch(line); m != nil && block != versionsSection && !slices.Contains(retiredOptions, m[1]) {
			option := block + "/" + m[1]
			defaults[option] = append(defaults[option], defaultsByKind(m[1], m[2])...)
		}
	}
	return defaults
}

// changedDefaults changes a default that clients see, one that only backends see, a timeout and a count.
var changedDefaults = []harness.Change{
	{File: "conf/directory.go", Before: `oneOf("kz:range", "on"`, After: `oneOf("kz:range", "off"`},
	{File: "conf/httpproxy.go", Before: `.when("inject", firstHop)`, After: `.when("exclude", firstHop)`},
	{File: "conf/httpproxy.go", Before: `"kz:response.timeout", Interval, "60 s"`, After: `"kz:response.timeout", Interval, "61 s"`},
	{File: "conf/gateway.go", Before: `"kz:drain.failure.threshold", Integer, "3"`, After: `"kz:drain.failure.threshold", Integer, "4"`},
}

// The comparison fails when a default is changed.
//
//ci:slow
func TestReleasesLaterDefaultsAreCaught(t *testing.T) {
	buildThenParallel(t, withBreakingChanges)
	for subject, wanted := range map[string][]string{
		optionDefaults:      {"/kz:range", "/use-forwarded", "/kz:response.timeout", "/kz:drain.failure.threshold"},
		"static files":      {"was: `status 206"},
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
