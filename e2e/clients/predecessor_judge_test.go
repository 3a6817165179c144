//go:build linux

package clients

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
)

// expectations say how roles are to end.
type expectations struct {
	passed    []string // what KAAZING Gateway passes; nothing else is asked of kzfast
	different []string // what of this kzfast fails on purpose; * stands for any characters but a slash
}

const passedByOriginal = "predecessor/passed.txt"

func readExpectations(t *testing.T) expectations {
	t.Helper()
	return expectations{lines(t, passedByOriginal), lines(t, "predecessor/differences.txt")}
}

// lines are those of a file, without comments.
func lines(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return withoutComments(string(text))
}

func withoutComments(text string) []string {
	var list []string
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			list = append(list, line)
		}
	}
	return list
}

// wants reports whether the flags ask for the role.
func (e expectations) wants(r role) bool {
	return regexp.MustCompile(*predecessorCase).MatchString(r.name) &&
		(*original != "" || slices.Contains(e.passed, r.name) && (*predecessor || !e.onPurpose(r.name)))
}

func (e expectations) onPurpose(name string) bool {
	return slices.ContainsFunc(e.different, func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok })
}

// met reports whether kzfast does what is asked of it.
func (e expectations) met(r played) bool { return r.passed() || e.onPurpose(r.Name) }

// testsClients matches clients that are to notice what is wrong with a server, and
// pass by accident when they meet a gateway.
var testsClients = regexp.MustCompile(`^(echo|client) (wse?|httpx)/.*/response\.`)

// learn adds the roles that KAAZING Gateway passes to their list. None is taken
// out: what it passed once it can pass.
func (e expectations) learn(t *testing.T, results map[string]played) {
	t.Helper()
	for name, r := range results {
		if r.passed() && !testsClients.MatchString(name) {
			e.passed = append(e.passed, name)
		}
	}
	slices.Sort(e.passed)
	text := strings.Join(slices.Compact(e.passed), "\n") + "\n"
	if err := os.WriteFile(passedByOriginal, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	logCauses(t.Logf, results)
}

// judge fails the test for what KAAZING Gateway passes and kzfast neither passes
// nor fails on purpose.
func (e expectations) judge(t *testing.T, results map[string]played) {
	t.Helper()
	type counts struct{ asked, passed, different int }
	suites := map[string]*counts{"all": {}}
	failed := map[string]played{}
	for _, name := range e.passed {
		r, ok := results[name]
		if !ok {
			continue
		}
		suite, _, _ := strings.Cut(name, "/")
		if suites[suite] == nil {
			suites[suite] = &counts{}
		}
		for _, n := range []*counts{suites[suite], suites["all"]} {
			n.asked++
			switch {
			case r.passed():
				n.passed++
			case e.onPurpose(name):
				n.different++
			}
		}
		if !e.met(r) {
			failed[name] = r
		}
	}
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "\tthe original passes\tkzfast too\tdiffers on purpose\tfails\t")
	for _, suite := range slices.Sorted(maps.Keys(suites)) {
		n := suites[suite]
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t\n", suite, n.asked, n.passed, n.different, n.asked-n.passed-n.different)
	}
	w.Flush()
	t.Logf("by role and suite\n%s", table.String())
	logCauses(t.Errorf, failed)
}

// logCauses lists the roles that failed, by what went wrong first; when few cases were
// asked for, with all that happened.
func logCauses(log func(format string, args ...any), results map[string]played) {
	causes := map[string][]string{}
	for _, r := range results {
		if r.passed() {
			continue
		}
		causes[r.cause()] = append(causes[r.cause()], r.Name)
		if *predecessorCase != "" && r.Error == "" {
			_, observed := r.texts()
			causes[r.cause()] = append(causes[r.cause()], "  "+strings.Join(observed, "\n    "))
		}
	}
	byNumber := func(a, b string) int {
		return cmp.Or(cmp.Compare(len(causes[b]), len(causes[a])), cmp.Compare(a, b))
	}
	for _, cause := range slices.SortedFunc(maps.Keys(causes), byNumber) {
		log("%s\n  %s", cause, strings.Join(causes[cause], "\n  "))
	}
}

// cause is where the role first went another way than its script, without what is
// different in each run.
func (p played) cause() string {
	if p.Error != "" {
		return caseAddress.ReplaceAllString(p.Error, "HOST")
	}
	expected, observed := p.texts()
	for i, line := range expected {
		switch {
		case i >= len(observed) || slices.Contains(expected[i:], observed[i]) && observed[i] != line:
			return fmt.Sprintf("expected %s, nothing came", line)
		case observed[i] != line:
			return fmt.Sprintf("expected %s, seen %s", line, observed[i])
		}
	}
	return "more than expected"
}

// texts are the lines of both scripts, with the same address in each run.
func (p played) texts() (expected, observed []string) {
	text := func(s string) []string { return withoutComments(caseAddress.ReplaceAllString(s, "HOST")) }
	return text(p.Expected), text(p.Observed)
}
