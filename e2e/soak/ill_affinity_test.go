//go:build linux

package soak

import (
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness/illness"
)

// illAffinity counts the clients that lose their affinity. All clients share one address. Those of a healthy member, and half of
// those of the ill one, return every few seconds. The other half return just after the repair, while the verdict still holds.
func illAffinity(t *testing.T, c illCell) []illFigure {
	const groupSize, interval, rounds = 12, 4 * time.Second, 10
	cluster := illness.StartCluster(t, c.Options)
	cluster.ClientIPs = cluster.ClientIPs[:1]
	bystanders, ofIllMember := cluster.NewRegulars(0, groupSize), cluster.NewRegulars(illness.Ill, 2*groupSize)
	present, absent := ofIllMember[:groupSize], ofIllMember[groupSize:]
	startIllRun(t, cluster.Site, c.rate, c.Illness.Kinds()...)
	present.Return()
	awaitIllVerdict(t, cluster)
	for range rounds {
		time.Sleep(interval)
		slices.Concat(bystanders, present).Return()
	}
	cluster.SetIll(false)
	if failed := absent.Return().Failed(); failed.Some > 0 {
		t.Fatalf("%v of the clients fail after the repair", failed)
	}
	uprooted := slices.Concat(bystanders, ofIllMember).MovedWithoutFailure()
	return []illFigure{
		{"lose their affinity without a failure", uprooted.String(), "0", uprooted.IsAtMost(0)},
		{what: "lose it after failures", figure: present.Moved().String()},
	}
}
