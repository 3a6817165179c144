//go:build !race

package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func awaitTakers(c *Cluster, m *Member, wantReady, wantDelayed int) {
	c.T.Helper()
	c.Within(time.Minute, fmt.Sprintf("%s has %d ready and %d delayed takers", m.ID, wantReady, wantDelayed), func() bool {
		ready, delayed := m.AvailablePeers()
		return ready == wantReady && delayed == wantDelayed
	})
}

func TestTakersFollowFaultsWithoutABalancer(t *testing.T) {
	Run(t, 1, func(c *Cluster) {
		c.StartAll(5)
		m := c.Member(1)
		awaitTakers(c, m, 4, 0)
		c.Partition(1, 2)
		awaitTakers(c, m, 1, 0)
		c.Member(3).Own.Publish(balance.Draining) // unheard until the partition heals
		c.Heal()
		c.Within(time.Minute, "the cluster heals", c.Converged)
		awaitTakers(c, m, 3, 0)
		c.Crash(2)
		c.Stop(4)
		c.Member(5).Own.Publish(balance.Full)
		awaitTakers(c, m, 0, 0)
		c.Start(2)
		c.Member(3).Own.Publish(balance.Up)
		awaitTakers(c, m, 2, 0)
	})
}

func TestTakersBehindABalancerNeedATarget(t *testing.T) {
	Run(t, 1, func(c *Cluster) {
		c.BeforeJoin = func(m *Member) {
			if m.Config.Services = []*conf.Service{{Type: "balancer"}}; m.Number != 3 {
				offerEcho(m)
			}
		}
		c.StartAll(3)
		awaitTakers(c, c.Member(1), 1, 1)
	})
}

func TestTakersRecoverFromChaos(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(4) {
		Run(t, seed, func(c *Cluster) {
			c.StartAll(5)
			drains := make(map[*Member]bool)
			c.Chaos(25, func() {
				m, state := c.Running()[c.Rand.IntN(len(c.Running()))], balance.Up
				if drains[m] = !drains[m]; drains[m] {
					state = balance.Draining
				}
				c.Notef("%d drains: %v", m.Number, drains[m])
				m.Own.Publish(state)
			})
			for _, m := range c.Running() {
				want := 0
				for _, other := range c.Running() {
					if other != m && !drains[other] {
						want++
					}
				}
				awaitTakers(c, m, want, 0)
			}
		})
	}
}
