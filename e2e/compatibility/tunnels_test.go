//go:build linux

package compatibility

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// A tunnel carries WebSockets and TCP with the old release inside and with it outside. Each side is
// upgraded and downgraded under load, and no connection ends.
func TestReleasesTunnelWithOldProgramOnEitherSide(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	for _, oldSide := range []string{"inside", "outside"} {
		t.Run(oldSide, func(t *testing.T) {
			t.Parallel()
			d := perimeter.NewDMZ(t, 1, 1)
			outer, inner := d.Members[0], d.Inner[0]
			behind, ahead := inner, outer
			if oldSide == "outside" {
				behind, ahead = outer, inner
			}
			behind.Install(old)
			ahead.Install(now)
			by := perimeter.ByKzReverse("ws://"+d.MeetAddr(outer)+"/tunnel").With("kz:reverse.key", harness.ClusterKey(t))
			d.Up(outer, by.ShopFront())
			d.UpInner(by, "")
			d.AllJoined()
			busy, idle, arriving := d.Regulars(4, outer), d.Callers(outer, 4), d.Passers(outer, perimeter.Trickle)

			busy.GoOn("with the old release " + oldSide)
			behind.Upgrade(old, now)
			busy.GoOn("after the upgrade")
			behind.Upgrade(now, old)
			busy.GoOn("after the downgrade")

			arriving.EndUnrefused("during upgrades")
			busy.End()
			for _, c := range idle {
				if err := c.Echo("still here"); err != nil {
					t.Errorf("an idle client: %v", err)
				}
			}
		})
	}
}
