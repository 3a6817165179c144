package main

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

const (
	repetitions = 10
	maxFlaky    = 10 // more failures than this have a common cause
)

var (
	// A crash also keeps the package's remaining tests from running.
	crash = regexp.MustCompile(`(?m)^(panic|fatal error): `)
	// damage finds a check that lacks the marker. It reads only the messages of a test, and not the logs of its gateways.
	damage = regexp.MustCompile(`(?m)^\s+\w+\.go:\d+: .*\b([1-9]\d* ([a-z]+ ){0,2}(lost|doubled|duplicated|reordered)|out of order|corrupt(ed)?)\b`)
)

// repeatFailed returns nil if the failed run that all is from may count as passed.
func repeatFailed(all []*result, report io.Writer, run func(test) ([]byte, error)) error {
	failed, err := repeatable(all)
	if err != nil {
		return err
	}
	for _, t := range failed {
		for i := range repetitions {
			if out, err := run(t); err != nil {
				return fmt.Errorf("%s failed again, in repetition %d of %d: %w\n%s", t, i+1, repetitions, err, out)
			}
		}
		if _, err := fmt.Fprintf(report, "flaky: %s failed, then passed %d times\n", t, repetitions); err != nil {
			return err
		}
	}
	return nil
}

// repeatable returns the failed top-level tests, or an error if repeating them could not make up for the failure.
func repeatable(all []*result) ([]test, error) {
	var failed []test
	for _, r := range all {
		if cause := r.fatalCause(); cause != "" {
			return nil, fmt.Errorf("%s is not repeated: %s", r.test, cause)
		}
		if r.action == "fail" && r.Name != "" && !slices.Contains(failed, r.root()) {
			failed = append(failed, r.root())
		}
	}
	for _, r := range all {
		if r.action == "fail" && !slices.ContainsFunc(failed, func(t test) bool { return t.Package == r.Package }) {
			return nil, fmt.Errorf("%s failed outside its tests", r.test)
		}
	}
	switch {
	case len(failed) == 0:
		return nil, errors.New("go test failed, but no test did")
	case len(failed) > maxFlaky:
		return nil, fmt.Errorf("%d tests failed, and at most %d are repeated", len(failed), maxFlaky)
	}
	return failed, nil
}

// fatalCause returns why a result fails the run at once, or "".
func (r *result) fatalCause() string {
	switch out := r.output.String(); {
	case strings.Contains(out, "WARNING: DATA RACE"): // the report may be attributed to any test
		return "a data race"
	case r.action == "" || crash.MatchString(out):
		return "the test program crashed or timed out"
	case r.action == "fail" && (strings.Contains(out, integrity.Marker) || damage.MatchString(out)):
		return "lost, duplicated or reordered data"
	}
	return ""
}
