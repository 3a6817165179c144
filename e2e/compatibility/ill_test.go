//go:build linux

package compatibility

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

const (
	mixedRate   = 30 // new clients a second
	mixedSample = 120
	// maxTrialPercent bounds the failures at a balancer that avoids the ill member. Without a verdict, a third fail.
	maxTrialPercent = 10
	// minServedPercent is far enough below a member's turn that chance does not reach it.
	minServedPercent = 15
)

// A mixedCluster has members of the working tree and of the latest release.
type mixedCluster struct {
	*illness.Cluster
	t       *testing.T
	traffic *illness.Traffic
}

// Each release takes the place of the ill member once. The cluster is healthy first, and again at the end.
//
//ci:slow
func TestReleasesBesideAnIllMember(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	const tree = ""
	for name, programs := range map[string][illness.Members]string{ // the last one falls ill
		"ill-release": {tree, old, old},
		"ill-tree":    {old, tree, tree},
	} {
		for _, policy := range []string{"auto", "least-connections"} {
			t.Run(name+"/"+policy, func(t *testing.T) {
				t.Parallel()
				c := &mixedCluster{Cluster: illness.StartCluster(t, illness.Options{Policy: policy, Programs: programs}), t: t}
				c.wantCookiesHonored()
				c.traffic = c.StartTraffic(mixedRate, illness.Failing.Kinds()...)
				c.wantHealthy()
				c.SetIll(true)
				c.wantAvoided()
				c.SetIll(false)
				c.wantHealthy()
			})
		}
	}
}

// wantCookiesHonored checks that the balancer of each release returns clients to the member of each release.
func (c *mixedCluster) wantCookiesHonored() {
	for member := range illness.Members {
		regulars := c.NewRegulars(member, 2*illness.Members)
		if home := regulars.Return().ServedBy(member); home.Some != home.All {
			c.t.Errorf("%v of the clients of member %d return to it, want all", home, member+1)
		}
	}
}

// wantHealthy waits until each member serves its share, and checks that no client fails meanwhile.
func (c *mixedCluster) wantHealthy() {
	harness.Eventually(c.t, 2*harness.Patience, func() bool {
		visits := c.traffic.Next(mixedSample)
		if failed := visits.Failed(); failed.Some > 0 {
			c.t.Fatalf("%v of the clients of a healthy cluster fail", failed)
		}
		for member := range illness.Members {
			if !visits.ServedBy(member).IsAtLeast(minServedPercent) {
				return false
			}
		}
		return c.Avoiding() == 0
	}, "not every member of a healthy cluster gets its share")
}

// wantAvoided checks that the balancer of each release avoids the ill member.
func (c *mixedCluster) wantAvoided() {
	for member := range illness.Ill {
		harness.Eventually(c.t, harness.Patience, func() bool { return c.IsAvoidedAt(member) }, "member %d does not avoid the ill one", member+1)
		verdict := time.Now()
		if failed := c.traffic.Next(mixedSample).At(member).BesidesTrials(verdict, 1).Failed(); !failed.IsAtMost(maxTrialPercent) {
			c.t.Errorf("%v of the clients of member %d fail besides the trials", failed, member+1)
		}
	}
}
