//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// runMarked runs .ci/marked in a tree that has one Go file. If the script fails, the output ends with the line "failed".
func runMarked(t *testing.T, path, source, args string) string {
	t.Helper()
	return project{t, t.TempDir()}.run(`mkdir -p .ci "$(dirname "$2")"
		cp "$1" .ci
		printf %s "$3" >"$2"
		bash .ci/marked $4 || echo failed`, harness.Absolute(t, "../.ci/marked"), path, source, args)
}

func TestMarkersSelectTests(t *testing.T) {
	t.Parallel()
	source := strings.Join([]string{
		"// A comment may precede the markers.",
		"//",
		"//ci:slow",
		"//ci:must-run // a reason",
		"func TestA(t *testing.T) {}",
		`func TestUnmarked(t *testing.T) { t.Log("//ci:slow") }`,
		"//ci:must-run /*/on-1.5 // another reason",
		"//ci:must-run /README.md",
		"func TestB(t *testing.T) {}",
	}, "\n")
	for args, want := range map[string]string{
		"must-run":      "^TestA$|^TestB$/^.*$/^on-1[.]5$|^TestB$/^README[.]md$\n",
		"must-run list": "TestA a reason\nTestB/*/on-1.5 another reason\nTestB/README.md\n",
		"slow":          "^TestA$\n",
		"paths":         "^$\n",
		"paths list":    "",
		"slow lost":     "usage: .ci/marked NAME [list]\nfailed\n",
		"slwo":          ".ci/marked: unknown marker slwo: use one of golden must-run paths sequential slow\nfailed\n",
	} {
		if got := runMarked(t, "e2e/compatibility/a_test.go", source, args); got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
}

func TestMarkersInCopiesAndTestDataAreIgnored(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"bin/base", ".cache", "a/testdata", "a/node_modules"} {
		if got := runMarked(t, folder+"/a_test.go", "//ci:unknown\n", "slow"); got != "^$\n" {
			t.Errorf("%s: got %q, want no test and no error", folder, got)
		}
	}
}

func TestMarkersAreChecked(t *testing.T) {
	t.Parallel()
	const (
		file = "e2e/a/a_test.go"
		test = "\nfunc TestA(t *testing.T) {}\n"
	)
	for name, c := range map[string]struct{ path, source, want string }{
		"unknown name":       {file, "//ci:slwo\n//ci:slow" + test, "unknown marker"},
		"space":              {file, "// ci:slow" + test, "malformed"},
		"two on a line":      {file, "//ci:slow must-run" + test, "malformed"},
		"indented":           {file, "\t//ci:slow" + test, "malformed"},
		"after code":         {file, "func TestB(t *testing.T) {} //ci:slow" + test, "malformed"},
		"above a blank line": {file, "//ci:slow\n" + test, "misplaced"},
		"above a helper":     {file, "//ci:slow\nfunc helper(t *testing.T) {}" + test, "misplaced"},
		"above TestMain":     {file, "//ci:slow\nfunc TestMain(m *testing.M) {}", "misplaced"},
		"last line":          {file, "//ci:slow", "misplaced"},
		"no test file":       {"e2e/a/a.go", "//ci:slow" + test, "misplaced"},
		"slow subtest":       {file, "//ci:slow /a" + test, "whole test"},
		"slow unit test":     {"a/a_test.go", "//ci:slow" + test, "no effect"},
		"slow smoke test":    {"e2e/smoke/a_test.go", "//ci:slow" + test, "no effect"},
		"paths":              {file, "//ci:paths" + test, "no effect"},
		"golden":             {file, "//ci:golden" + test, "no effect"},
		"sequential":         {file, "//ci:sequential" + test, "no effect"},
	} {
		got := runMarked(t, c.path, "package a\n"+c.source, "must-run")
		message, rest, _ := strings.Cut(got, "\n")
		if !strings.HasPrefix(message, c.path+":2: ") || !strings.Contains(message, c.want) || rest != "failed\n" {
			t.Errorf("%s: got %q, want a failure with %q in line 2", name, got, c.want)
		}
	}
}
