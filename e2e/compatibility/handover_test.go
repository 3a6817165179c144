//go:build linux

package compatibility

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// A client that waits for a back end keeps waiting through a downgrade to the latest release and
// the upgrade back, and the next back end gets what it sent meanwhile.
func TestReleasesHandoverSurvivesDowngrade(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 1)
	m := r.Members[0]
	m.Install(now)
	r.Run(0, backend.HandsOver(b, ""))
	c := m.Connect(t, "/chat")
	c.Says(t, "a", "b")
	first := b.Next("")
	first.Takes("a", "b")
	b.TakeNobody()
	first.Leaves("#1 t")
	c.Says(t, "c")
	m.Upgrade(now, old)
	c.Says(t, "d")
	m.Upgrade(old, now)
	b.ListenAgain()
	next := b.Next("t")
	next.Takes("b", "c", "d")
	next.Says("B")
	c.Hears(t, "B")
}
