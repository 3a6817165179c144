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
			if w, asked := scenario.LoginFailover(t, 90, "enabled", programs...); w.Orphans < 10 || w.Out > 0 || asked > 0 {
				t.Errorf("the login server got %d requests: %v", asked, w)
			}
		})
	}
}
