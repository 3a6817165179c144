//go:build !race

package backendrelay

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/clustertest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
)

const simulatedMembers = 5

// A simulation is a cluster whose members each lose and regain their path to one backend.
type simulation struct {
	*clustertest.Cluster
	services [simulatedMembers + 1]*Services
	cutOff   [simulatedMembers + 1]atomic.Bool
}

func simulate(t *testing.T, seed uint64, test func(*simulation)) {
	clustertest.Run(t, seed, func(c *clustertest.Cluster) { test(newSimulation(c)) })
}

func newSimulation(c *clustertest.Cluster) *simulation {
	s := &simulation{Cluster: c}
	c.BeforeJoin = s.configure
	c.AfterJoin = func(m *clustertest.Member) {
		all := s.services[m.Number]
		m.Tasks.Go(func() { all.Run(m.Tasks.Ctx, m.Joined, m.Own.Republish) })
	}
	c.StartAll(simulatedMembers)
	return s
}

func (s *simulation) configure(m *clustertest.Member) {
	all, service := newServices(s.T, netip.MustParseAddrPort("10.0.1.1:80"), upstream.Options{ActiveChecks: true}, func(context.Context, netip.AddrPort) error {
		if s.cutOff[m.Number].Load() {
			return syscall.ECONNREFUSED
		}
		return nil
	})
	service.Pool.Start()
	s.services[m.Number], m.Heard = all, all.relays.HandleEvent
	m.Offer = func(state balance.State, _ map[[2]string]bool) *balance.Advert {
		return &balance.Advert{State: state, Name: m.Settings.MemberName, Backends: all.Offer()}
	}
}

// peerOf returns the number of the member through which member i connects, or 0.
func (s *simulation) peerOf(i int) int {
	members := s.services[i].list[0].Pool.RelayStatus().Members
	for peer := 1; peer <= simulatedMembers; peer++ {
		if slices.Contains(members, "tcp://"+clustertest.Addr(peer)) {
			return peer
		}
	}
	return 0
}

// isRight reports whether exactly those members relay that need and have a peer, each through one that needs none.
func (s *simulation) isRight() bool {
	for _, m := range s.Running() {
		var helpers []int
		for _, o := range m.Joined.Others() {
			for _, peer := range s.Running() {
				if o.Linked && o.Instance == peer.Joined.Self().Instance && s.cutOff[m.Number].Load() && !s.cutOff[peer.Number].Load() {
					helpers = append(helpers, peer.Number)
				}
			}
		}
		if got := s.peerOf(m.Number); !slices.Contains(helpers, got) && (got != 0 || len(helpers) > 0) {
			return false
		}
	}
	return true
}

func TestChoiceOfPeerFollowsEachFault(t *testing.T) {
	simulate(t, 1, func(s *simulation) {
		s.cutOff[1].Store(true)
		s.Within(10*time.Second, "member 1 relays", s.isRight)
		var lost []int
		for _, fault := range []func(int){
			func(i int) { s.Member(i).Own.Publish(balance.Draining) }, s.Crash, func(i int) { s.cutOff[i].Store(true) }, func(i int) { s.Partition(i) },
		} {
			peer := s.peerOf(1)
			if lost = append(lost, peer); peer == 0 {
				s.T.Fatalf("no peer is left after %v", lost)
			}
			fault(peer)
			s.Within(8*time.Second, "member 1 leaves its peer", func() bool { return !slices.Contains(lost, s.peerOf(1)) })
		}
		s.Heal()
		s.Within(time.Minute, "member 1 returns to its last peer", func() bool { return s.peerOf(1) == lost[3] })
	})
}

func TestPeerWithASilentLinkIsTheLastResort(t *testing.T) {
	clustertest.Run(t, 1, func(c *clustertest.Cluster) {
		c.Configure = func(m *clustertest.Member) { m.Settings.Profile = conf.WANProfile }
		s := newSimulation(c)
		s.cutOff[1].Store(true)
		s.Within(10*time.Second, "member 1 relays", s.isRight)
		first := s.peerOf(1)
		s.Partition(first)
		s.Within(3*time.Second, "a linked peer is preferred", func() bool { return s.peerOf(1) != first })
		s.Partition(1)
		s.Within(3*time.Second, "all links are silent", func() bool {
			return !slices.ContainsFunc(s.Member(1).Joined.Others(), func(o cluster.Other) bool { return o.Linked })
		})
		if time.Sleep(time.Second); s.peerOf(1) == 0 {
			c.T.Error("no peer is left, although none has been declared dead")
		}
	})
}

func TestChoiceOfPeerUnderChaos(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(3) {
		simulate(t, seed, func(s *simulation) {
			s.Chaos(20, func() {
				i := 1 + s.Rand.IntN(simulatedMembers)
				s.cutOff[i].Store(!s.cutOff[i].Load())
				s.Notef("member %d cut off: %v", i, s.cutOff[i].Load())
				s.Within(time.Minute, "all relays lead to a backend in one hop", s.isRight)
			})
			for _, cutOff := range []bool{true, false} {
				for i := range s.cutOff {
					s.cutOff[i].Store(cutOff)
				}
				s.Within(15*time.Second, "nobody relays", s.isRight)
			}
		})
	}
}
