package main

import (
	"bytes"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestReportShowsFailuresAndTotals(t *testing.T) {
	const progress, done = `^unit: 1 of 1 packages, \d tests passed, \d+ s\n`, `DONE unit in \d+ s: `
	for _, tt := range []struct {
		behavior, want, skipList string
		fails                    bool
	}{
		{behavior: "pass", want: progress + done + "3 passed\n$"},
		{behavior: "slow", want: progress + done + "2 passed, 1 left to make slow\n$"},
		{behavior: "skip no nginx", want: progress + done + "2 passed, 1 skipped\n$", skipList: `=== SKIP: subject TestSubject/a/b_\(c\|d\) .*\n +retest_test.go:\d+: no nginx\n`},
		{behavior: "fail got 1", want: `(?s)^=== FAIL: subject TestSubject/a/b.*: got 1\n.*` + done + "1 passed, 2 failed\n$", fails: true},
		{behavior: "panic boom", want: `(?s)panic: boom.*goroutine \d+`, fails: true},
	} {
		var out, copied bytes.Buffer
		r := &report{name: "unit", packages: "1", out: &out}
		events := subjectEvents(t, tt.behavior, "^TestSubject$")
		if err := r.follow(bytes.NewReader(events), &copied, nil); err != nil || !bytes.Equal(copied.Bytes(), events) {
			t.Errorf("%s: %v, and copied %q", tt.behavior, err, &copied)
		}
		if err := r.finish(); (err != nil) != tt.fails || !regexp.MustCompile(tt.want).Match(out.Bytes()) {
			t.Errorf("%s: got %v and\n%swant %s", tt.behavior, err, &out, tt.want)
		}
		if got := r.skipList(); !regexp.MustCompile("^" + tt.skipList + "$").MatchString(got) {
			t.Errorf("%s: the skipped tests are %q, want %q", tt.behavior, got, tt.skipList)
		}
	}
}

func TestReportShowsFailuresOutsideTests(t *testing.T) {
	for want, events := range map[string]string{
		"go: no such flag\n": "go: downloading example.com/m v1.0.0\ngo: no such flag\n",
		"a.go:1: undefined: x\n": `{"Action":"build-output","ImportPath":"a","Output":"a.go:1: undefined: x\n"}
			{"Action":"fail","Package":"a"}`,
		"=== FAIL: a TestA\npanic: test timed out\n": `{"Action":"output","Package":"a","Test":"TestA","Output":"panic: test timed out\n"}
			{"Action":"fail","Package":"a"}`,
	} {
		var out strings.Builder
		r := &report{out: &out}
		r.follow(strings.NewReader(events), io.Discard, nil)
		if err := r.finish(); err == nil || !strings.Contains(out.String(), want) || strings.Contains(out.String(), "downloading") {
			t.Errorf("got %v and %q, want a failure and %q", err, &out, want)
		}
	}
}

func TestReportShowsProgressWhileGoCompiles(t *testing.T) {
	var out strings.Builder
	in, goTest := io.Pipe()
	ticks := make(chan time.Time)
	go func() {
		ticks <- time.Now()
		goTest.Close()
	}()
	r := &report{name: "unit", packages: "7", out: &out}
	if err := r.follow(in, io.Discard, ticks); err != nil || !strings.HasPrefix(out.String(), "unit: 0 of 7 packages") {
		t.Errorf("got %v and %q", err, &out)
	}
}
