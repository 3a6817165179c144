//go:build linux

package cluster

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

// Round robin gives the ill member exactly its turn, unless something diverts its clients.
func TestObserveRaisesTheAlarmAndDivertsNobody(t *testing.T) {
	t.Parallel()
	forEachIllness(t, func(t *testing.T, ill illness.Illness) {
		c := illness.StartCluster(t, illness.Options{Illness: ill, Policy: "round-robin", Mode: illness.Observe})
		c.SetIll(true)
		traffic := c.StartTraffic(illRate, ill.Kinds()...)
		wantOnlyObserved(t, c, traffic, illAlarms[ill])

		c.SetMode(illness.Avoid)
		wantAvoided(t, c, traffic)

		c.SetMode(illness.Observe)
		wantOnlyObserved(t, c, traffic, illAlarms[ill])
	})
}

func wantOnlyObserved(t *testing.T, c *illness.Cluster, traffic *illness.Traffic, alarm string) {
	t.Helper()
	// Each balancer may be a client short of a whole round at either end of the sample.
	const turnPercent = 100/illness.Members - 5
	for _, m := range c.Fleet.Members {
		m.WantAlarm(t, alarm, c.IllMember().Name)
	}
	harness.Eventually(t, harness.Patience, func() bool { return c.Avoiding() == 0 }, "the observed member is shown as suspect")
	if failed := traffic.Next(illSample).Failed(); !failed.IsAtLeast(turnPercent) {
		t.Errorf("the observed member gets %v of the clients, want its turn", failed)
	}
}
