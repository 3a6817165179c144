//go:build linux

package harness

import (
	"flag"
	"os/exec"
	"testing"
)

// toolsChecked is a commit at which every test that calls [ChecksTool] has run and passed. After a change to a tool, name a
// later one.
const toolsChecked = "f330e379"

var checksAllTools = flag.Bool("tools", false, "check the test tools against old releases, even if they have not changed")

// ChecksTool begins a test that runs a test tool against an old release, and so says nothing about the product in this tree.
// It skips the test if git finds no change since [toolsChecked] in the given paths, which are relative to the root.
func ChecksTool(t *testing.T, paths ...string) {
	t.Helper()
	if !*checksAllTools && IsUnchanged(t, toolsChecked, paths...) {
		t.Skip("it checks a test tool that has not changed since " + toolsChecked) // .ci/skipped looks for this text
	}
}

// IsUnchanged reports whether each path exists and is as in commit. It reports false if git cannot tell.
func IsUnchanged(t *testing.T, commit string, paths ...string) bool {
	git := func(args ...string) bool {
		return exec.CommandContext(t.Context(), "git", append(append([]string{"-C", ".."}, args...), paths...)...).Run() == nil
	}
	return git("ls-files", "--error-unmatch", "--") && git("diff", "--quiet", commit, "--")
}
