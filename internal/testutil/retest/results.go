package main

import (
	"encoding/json"
	"io"
	"regexp"
	"slices"
	"strings"
)

// A test is a test or a subtest, or without a name the package itself.
type test struct {
	Package string
	Name    string `json:"Test"`
}

func (t test) String() string { return strings.TrimSpace(t.Package + " " + t.Name) }

// root returns the top-level test that t belongs to.
func (t test) root() test {
	t.Name, _, _ = strings.Cut(t.Name, "/")
	return t
}

// pattern returns the value of -run that selects t.
func (t test) pattern() string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name), "/", "$/^") + "$"
}

// A result is how a test ended.
type result struct {
	test
	action string // pass, fail or skip; "" if the test never ended
	output strings.Builder
}

// readResults returns a result for each test, in the order in which they began.
func readResults(events io.Reader) ([]*result, error) {
	var all []*result
	byTest := make(map[test]*result)
	for dec := json.NewDecoder(events); dec.More(); {
		var e struct {
			test
			Action, Output string
		}
		if err := dec.Decode(&e); err != nil {
			return nil, err
		}
		if e.Package == "" { // the compiler's output; its package fails too
			continue
		}
		r := byTest[e.test]
		if r == nil {
			r = &result{test: e.test}
			all, byTest[e.test] = append(all, r), r
		}
		switch e.Action {
		case "output":
			r.output.WriteString(e.Output)
		case "pass", "fail", "skip":
			r.action = e.Action
		}
	}
	return all, nil
}

// skipped returns the value of -run and the packages that select the skipped tests. That includes flaky ones, whose
// repetitions may have ended in a skip.
func skipped(all []*result) (pattern string, packages []string) {
	var patterns []string
	for _, r := range all {
		if r.action != "pass" && r.Name != "" {
			patterns, packages = append(patterns, r.pattern()), append(packages, r.Package)
		}
	}
	slices.Sort(packages)
	return strings.Join(patterns, "|"), slices.Compact(packages)
}
