//go:build linux

package compatibility

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A regression is a setup that a release got wrong. The files regression_*_test.go have them by subject.
type regression struct {
	name     string
	brokenIn *harness.Release
	workedIn *harness.Release // the control; nil if no release got it right
	// run tries the setup with program, and returns the wrong result as an error. It fails t only if the setup itself fails.
	run func(t *testing.T, program string) error
}

// checkRegressions requires each setup to work with this tree and with its control. If the latest release got it
// wrong, it must also fail there: a new test thus proves that it shows its fault.
func checkRegressions(t *testing.T, list ...regression) {
	t.Helper()
	for _, r := range list {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			t.Run("tree", func(t *testing.T) { r.wantSuccess(t, harness.Kzfast(t)) })
			if r.workedIn != nil {
				t.Run("works-on-"+r.workedIn.Commit, func(t *testing.T) { r.wantSuccess(t, r.workedIn.Program(t)) })
			}
			if r.brokenIn == harness.Latest {
				t.Run("fails-on-"+r.brokenIn.Commit, r.wantFailure)
			}
		})
	}
}

func (r regression) wantSuccess(t *testing.T, program string) {
	t.Helper()
	t.Parallel()
	if err := r.run(t, program); err != nil {
		t.Errorf("%v\nthe release at commit %s got this setup wrong too", err, r.brokenIn.Commit)
	}
}

func (r regression) wantFailure(t *testing.T) {
	t.Parallel()
	err := r.run(t, r.brokenIn.Program(t))
	if err == nil {
		t.Fatal("the setup works, so it does not show the fault")
	}
	t.Log(err)
}
