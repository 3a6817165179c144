//go:build linux

package security

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// Clients of a member that fails are back before their login server hears of it.
func TestLoginStorm(t *testing.T) {
	t.Parallel()
	w, asked := scenario.LoginFailover(t, 600, "enabled")
	if w.Orphans < 100 || w.Out > 0 || asked > int64(w.Orphans/100) {
		t.Errorf("the server was asked %d times: %v", asked, w)
	}
	if w, asked := scenario.LoginFailover(t, 60, "disabled"); asked < int64(w.Orphans) {
		t.Errorf("it is turned off, and the server was asked %d times for %d clients", asked, w.Orphans)
	}
}
