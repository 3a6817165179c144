//go:build linux

package compatibility

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// besideEach runs a test with the program of each numbered release.
func besideEach(t *testing.T, test func(t *testing.T, old string)) {
	t.Helper()
	for _, r := range []*harness.Release{harness.Release100, harness.Latest} {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			test(t, r.Program(t))
		})
	}
}
