//go:build linux

package compatibility

import (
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

// withFormat returns a later release in which one format has other version numbers.
func withFormat(version, before, after string) *laterRelease {
	return &laterRelease{version: version, changes: []harness.Change{{File: "internal/reload/formats/formats.go", Before: before, After: after}}}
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
