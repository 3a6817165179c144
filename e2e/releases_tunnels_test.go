//go:build linux

package e2e

import "testing"

// A tunnel carries WebSockets and TCP with the old release inside and with it outside. Each side is
// upgraded and downgraded under load, and no connection ends.
func TestReleasesTunnelWithOldProgramOnEitherSide(t *testing.T) {
	t.Parallel()
	old, now := latest.program(t), kzfast(t)
	for _, oldSide := range []string{"inside", "outside"} {
		t.Run(oldSide, func(t *testing.T) {
			t.Parallel()
			d := newDMZ(t, 1, 1)
			outer, inner := d.members[0], d.inner[0]
			behind, ahead := inner, outer
			if oldSide == "outside" {
				behind, ahead = outer, inner
			}
			behind.install(old)
			ahead.install(now)
			by := byKzReverse("ws://"+d.meetAddr(outer)+"/tunnel").with("kz:reverse.key", clusterKey(t))
			d.up(outer, by.shopFront())
			d.upInner(by, "")
			d.allJoined()
			busy, idle, arriving := d.regulars(4, outer), d.callers(outer, 4), d.passers(outer, trickle)

			busy.goOn("with the old release " + oldSide)
			behind.upgrade(old, now)
			busy.goOn("after the upgrade")
			behind.upgrade(now, old)
			busy.goOn("after the downgrade")

			arriving.endUnrefused("during upgrades")
			busy.end()
			for _, c := range idle {
				if err := c.echo("still here"); err != nil {
					t.Errorf("an idle client: %v", err)
				}
			}
		})
	}
}
