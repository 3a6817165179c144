//go:build linux

package cluster

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

// No client comes after the verdict, so no trial can end it. Each member takes the command once, each time for a new verdict.
//
//ci:slow
func TestEnableEndsAVerdictAtEveryMember(t *testing.T) {
	t.Parallel()
	// A verdict also ends after 50 s without a failure.
	const soonerThanByItself = 30 * time.Second
	forEachIllness(t, func(t *testing.T, ill illness.Illness) {
		c := illness.StartCluster(t, illness.Options{Illness: ill, Policy: "round-robin"})
		c.SetIll(true)
		for _, m := range c.Fleet.Members {
			traffic := c.StartTraffic(illRate, ill.Kinds()...)
			c.AwaitVerdict()
			traffic.Stop()
			if out, err := m.Try("balancer", "enable", c.Fleet.URI(), c.IllMember().URI()); err != nil {
				t.Fatalf("kzfast balancer enable at %s: %v\n%s", m.Name, err, out)
			}
			harness.Eventually(t, soonerThanByItself, func() bool { return c.Avoiding() == 0 }, "the command at %s does not end the verdict", m.Name)
			m.WantNoAlarm(t, illAlarms[ill])
		}
		c.SetIll(false)
		for _, entrance := range c.Entrances {
			wantTurnAt(t, c, entrance)
		}
	})
}

// wantTurnAt checks that a balancer sends the enabled member more clients than a trial.
func wantTurnAt(t *testing.T, c *illness.Cluster, entrance int) {
	t.Helper()
	const rounds = 3
	var visits illness.Visits
	for range rounds * illness.Members {
		visits = append(visits, c.Visit(illness.Follower, entrance))
	}
	if served := visits.ServedBy(illness.Ill); served.Some != rounds {
		t.Errorf("the enabled member serves %v of the clients of member %d, want its turn", served, entrance+1)
	}
}
