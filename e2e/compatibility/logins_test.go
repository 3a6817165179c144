//go:build linux

package compatibility

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// Members of two releases share their logins: the clients of a killed member are admitted by the
// other release without a request to the login server.
func TestReleasesShareLogins(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	for name, programs := range map[string][]string{
		"the old release is killed": {"", old, ""},
		"the new release is killed": {old, "", old},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// A few clients may be back before the others have noticed the loss.
			if w, asked := scenario.LoginStorm(t, 90, "enabled", programs...); w.Orphans < 10 || w.Out > 0 || asked > int64(w.Orphans/4) {
				t.Errorf("the login server got %d requests: %v", asked, w)
			}
		})
	}
}
