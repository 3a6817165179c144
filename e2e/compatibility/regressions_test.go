//go:build linux

package compatibility

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A regression is a setup that a release got wrong. The files regression_*_test.go have them by subject.
type regression struct {
	name string
	// run tries the setup with program, and returns the wrong result as an error. It fails t only if the setup itself fails.
	run func(t *testing.T, program string) error
}

// checkRegressions requires each setup to work with this tree.
func checkRegressions(t *testing.T, list ...regression) {
	t.Helper()
	for _, r := range list {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			if err := r.run(t, harness.Kzfast(t)); err != nil {
				t.Error(err)
			}
		})
	}
}
