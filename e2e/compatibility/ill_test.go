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

// A mixedCluster has a member of the working tree, and one each of two releases.
type mixedCluster struct {
	*illness.Cluster
	t       *testing.T
	traffic *illness.Traffic
	newest  int // the member of the working tree
}

// Each release takes the place of the ill member once. The cluster is healthy first, and again at the end.
//
//ci:not-latest
func TestReleasesBesideAnIllMember(t *testing.T) {
	t.Parallel()
	v160, v170, v180 := harness.Release160.Program(t), harness.Release170.Program(t), harness.Release180.Program(t)
	const tree = ""
	for _, tc := range []struct {
		name     string
		programs [illness.Members]string // the last one falls ill
		newest   int
		whileIll func(c *mixedCluster)
	}{
		{"ill-1.6.0", [...]string{tree, v170, v160}, 0, (*mixedCluster).wantBoundedByNewest},
		{"ill-1.7.0", [...]string{tree, v160, v170}, 0, (*mixedCluster).wantAvoidedByNewest},
		{"ill-tree", [...]string{v160, v170, tree}, illness.Ill, (*mixedCluster).wantAvoidedByAll},
		{"ill-1.8.0", [...]string{tree, v170, v180}, 0, (*mixedCluster).wantAvoidedByNewest},
		{"ill-1.7.0-beside-1.8.0", [...]string{tree, v180, v170}, 0, (*mixedCluster).wantAvoidedByNewest},
		{"ill-tree-beside-1.8.0", [...]string{v170, v180, tree}, illness.Ill, (*mixedCluster).wantAvoidedByAll},
	} {
		for _, policy := range []string{"auto", "least-connections"} {
			t.Run(tc.name+"/"+policy, func(t *testing.T) {
				t.Parallel()
				c := &mixedCluster{Cluster: illness.StartCluster(t, illness.Options{Policy: policy, Programs: tc.programs}), t: t, newest: tc.newest}
				c.wantCookiesHonored()
				c.traffic = c.StartTraffic(mixedRate, illness.Failing.Kinds()...)
				c.wantHealthy()
				c.SetIll(true)
				tc.whileIll(c)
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

// wantBoundedByNewest is for a member of 1.6.0, which reports no outcomes. Its emptiness must not attract the clients of the newest one.
func (c *mixedCluster) wantBoundedByNewest() {
	// One and a half turns are 50 %. The rest is three standard deviations of chance.
	const maxPercent, samples = 62, 4
	var visits illness.Visits
	for range samples {
		visits = append(visits, c.traffic.Next(mixedSample).At(c.newest)...)
	}
	if failed := visits.Failed(); !failed.IsAtMost(maxPercent) {
		c.t.Errorf("%v of the newest member's clients fail, want at most one and a half turns", failed)
	}
}

func (c *mixedCluster) wantAvoidedByNewest() {
	harness.Eventually(c.t, harness.Patience, func() bool { return c.IsAvoidedAt(c.newest) }, "the newest member does not avoid the ill one")
	verdict := time.Now()
	if failed := c.traffic.Next(mixedSample).At(c.newest).BesidesTrials(verdict, 1).Failed(); !failed.IsAtMost(maxTrialPercent) {
		c.t.Errorf("%v of the newest member's clients fail besides the trials", failed)
	}
}

// wantAvoidedByAll is for a member of the working tree, which shows older ones its target as disabled once the verdict is 30 s old.
func (c *mixedCluster) wantAvoidedByAll() {
	c.wantAvoidedByNewest()
	harness.Eventually(c.t, 2*harness.Patience, func() bool { return c.traffic.Next(mixedSample).Failed().IsAtMost(maxTrialPercent) },
		"the older members do not avoid the ill one")
}
