//go:build linux

package cluster

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

const (
	illRate   = 30 // new clients a second
	illSample = 90 // clients
	// maxTrialPercent bounds the failures of a sample during a verdict. Without one, at least a third fail.
	maxTrialPercent = 10
	// minTurnPercent is safely below the third of a sample that is a member's turn.
	minTurnPercent = 20
)

// illAlarms has the alarm of each illness that leads to a verdict.
var illAlarms = map[illness.Illness]string{illness.Failing: "member_failing", illness.Unreachable: "member_unreached"}

// forEachIllness runs a subtest for each kind of verdict. They mostly wait, so they run at once.
func forEachIllness(t *testing.T, test func(t *testing.T, ill illness.Illness)) {
	var running sync.WaitGroup
	for ill := range illAlarms {
		running.Go(func() { t.Run(string(ill), func(t *testing.T) { test(t, ill) }) })
	}
	running.Wait()
}

// Under least-connections, an ill member is the emptiest one, and would attract the clients of the others.
func TestIllMemberIsAvoidedAndReadmitted(t *testing.T) {
	t.Parallel()
	forEachIllness(t, func(t *testing.T, ill illness.Illness) {
		c := illness.StartCluster(t, illness.Options{Illness: ill, Policy: "least-connections"})
		c.SetIll(true)
		traffic := c.StartTraffic(illRate, ill.Kinds()...)
		wantAvoided(t, c, traffic)
		c.Fleet.Members[0].WantAlarm(t, illAlarms[ill], c.IllMember().Name)

		c.SetIll(false)
		harness.Eventually(t, 2*harness.Patience, func() bool { return c.Avoiding() == 0 }, "the repaired member is not readmitted")
		harness.Eventually(t, harness.Patience, func() bool { return traffic.Next(illSample / 3).ServedBy(illness.Ill).IsAtLeast(minTurnPercent) },
			"the readmitted member does not get its turn")
		// member_unreached also counts a missing client for a minute from its return to a balancer, which may follow the repair.
		isRaised := func(a harness.Alarm) bool { return a.Name == illAlarms[ill] }
		isCleared := func() bool { return !slices.ContainsFunc(c.Fleet.Members[0].Alarms(t), isRaised) }
		harness.Eventually(t, 4*time.Minute, isCleared, "%s is still raised", illAlarms[ill])
	})
}

// wantAvoided waits for the verdict, and checks that only trials fail from then on.
func wantAvoided(t *testing.T, c *illness.Cluster, traffic *illness.Traffic) {
	t.Helper()
	verdict := c.AwaitVerdict()
	if failed := traffic.Next(illSample).BesidesTrials(verdict, 1).Failed(); !failed.IsAtMost(maxTrialPercent) {
		t.Errorf("%v of the clients fail while the ill member is avoided, besides the trials", failed)
	}
}
