//go:build !race

package clustertest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func offerEcho(m *Member) {
	m.Offer = func(state balance.State, _ map[[2]string]bool) *balance.Advert {
		return &balance.Advert{State: state, Entries: []balance.Entry{{
			Balance: "ws://example.com:80/", Service: "echo", Type: "echo", Targets: []string{"ws://" + Host(m.Number) + ":80/"},
		}}}
	}
}

// balancesTo reports whether the balancer's table of m has exactly these members.
func balancesTo(m *Member, numbers ...int) bool {
	var got, want []string
	for _, mapping := range m.Table.Snapshot() {
		for _, target := range mapping.Targets {
			got = append(got, target.Member)
		}
	}
	for _, i := range numbers {
		want = append(want, "tcp://"+Addr(i))
	}
	slices.Sort(got)
	return slices.Equal(got, want)
}

func TestTablesFollowFaults(t *testing.T) {
	Run(t, 1, func(c *Cluster) {
		c.BeforeJoin = offerEcho
		expectGroup := func(numbers ...int) {
			c.Within(time.Minute, fmt.Sprint(numbers, " balance to each other"), func() bool {
				return !slices.ContainsFunc(numbers, func(i int) bool { return !balancesTo(c.Member(i), numbers...) })
			})
		}
		c.StartAll(5)
		expectGroup(1, 2, 3, 4, 5)
		c.Partition(1, 2)
		expectGroup(1, 2)
		expectGroup(3, 4, 5)
		c.Heal()
		expectGroup(1, 2, 3, 4, 5)
		c.Crash(1)
		c.Stop(4)
		expectGroup(2, 3, 5)
	})
}

func TestTablesAndCallsRecoverFromChaos(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(3) {
		Run(t, seed, func(c *Cluster) {
			c.BeforeJoin = offerEcho
			c.AfterJoin = func(m *Member) { m.Tasks.Go(func() { answerWithInstance(m) }) }
			c.StartAll(5)
			c.Chaos(25, nil)
			for _, m := range c.Running() {
				c.Within(time.Minute, m.ID+" balances to all", func() bool { return balancesTo(m, 1, 2, 3, 4, 5) })
				peer := c.Member(m.Number%5 + 1)
				call, err := m.Joined.Dial(context.Background(), peer.ID)
				if err != nil {
					c.T.Fatal(err)
				}
				got, _ := io.ReadAll(call)
				if want, keyed := peer.Joined.Self().InstanceKey(), call.(*cluster.Call).Private(); string(got) != want || !keyed {
					c.T.Errorf("%s calls %s: got %q, keyed %v; want %q, keyed", m.ID, peer.ID, got, keyed, want)
				}
			}
		})
	}
}

func answerWithInstance(m *Member) {
	for {
		call, err := m.Joined.Calls().Accept()
		if err != nil {
			return
		}
		io.WriteString(call, m.Joined.Self().InstanceKey())
		call.Close()
	}
}

func TestProbesUseTheSimulatedNetwork(t *testing.T) {
	Run(t, 1, func(c *Cluster) {
		c.StartAll(2)
		port := c.Net.Attach(Host(2) + ":80")
		defer port.Close()
		go http.Serve(port, http.NotFoundHandler())
		probe := func() error { return c.Member(1).Reach.Try(balance.Door{Host: Host(2), Port: 80}) }
		if err := probe(); err != nil {
			c.T.Errorf("probe of an open port: %v", err)
		}
		c.Partition(2)
		if probe() == nil {
			c.T.Error("a probe has crossed the partition")
		}
	})
}
