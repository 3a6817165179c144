//go:build linux

package e2e

import "testing"

// Members of two releases share their logins: the clients of a killed member are admitted by the
// other release without a request to the login server.
func TestReleasesShareLogins(t *testing.T) {
	t.Parallel()
	old := latest.program(t)
	for name, programs := range map[string][]string{
		"the old release is killed": {"", old, ""},
		"the new release is killed": {old, "", old},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// A few clients may be back before the others have noticed the loss.
			if w, asked := loginStorm(t, 90, "enabled", programs...); w.orphans < 10 || w.out > 0 || asked > int64(w.orphans/4) {
				t.Errorf("the login server got %d requests: %v", asked, w)
			}
		})
	}
}
