//go:build linux

package reload

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// Clients of every kind go on talking through a member that is reloaded again and again.
func TestReloadClients(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	c := scenario.NewMedley(t, r)
	for range 5 {
		c.Through(r.Members[0].Reload)
	}
	c.End()
}
