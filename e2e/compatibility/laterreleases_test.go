//go:build linux

package compatibility

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A laterRelease is this tree with planted changes.
type laterRelease struct {
	version string
	changes []harness.Change
	program string // set by buildThenParallel
}

// Tests whose changes do not interfere share a build.
var (
	withMoreFields      = &laterRelease{version: "99.1.0", changes: slices.Concat(moreState, moreToSay)}
	withBreakingChanges = &laterRelease{version: "99.2.0", changes: slices.Concat(retypedState, changedDefaults)}
)

// withFormat returns a later release in which a variable of package formats has another version. It sets the variable in
// package main, so that no other package is compiled again.
func withFormat(release, variable string, version int) *laterRelease {
	source := fmt.Sprintf(`package main

import "github.com/kzfast/kzfast/internal/snapshot/formats"

func init() { formats.%[1]s.Writes, formats.%[1]s.Reads = %[2]d, %[2]d }
`, variable, version)
	return &laterRelease{version: release, changes: []harness.Change{{File: "cmd/kzfast/laterformat.go", After: source}}}
}

// buildThenParallel replaces t.Parallel in a top-level test that needs later releases. It builds them
// while all parallel tests are still paused.
func buildThenParallel(t *testing.T, releases ...*laterRelease) {
	t.Helper()
	for _, r := range releases {
		if r.program == "" {
			r.program = harness.LaterRelease(t, r.version, r.changes...)
		}
	}
	t.Parallel()
}
