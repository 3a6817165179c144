//go:build !race

package cluster

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// All times below are virtual: they do not depend on the machine.

func TestForms(t *testing.T) {
	simulate(t, 1, func(s *sim) {
		for i := 1; i <= 5; i++ {
			s.start(i)
		}
		took := s.within(5*time.Second, "formed", s.whole)
		t.Logf("5 members that know only the first: formed with adverts in %v", took)
		s.within(5*time.Second, "all links up", func() bool { return s.linked(LinkUp) })
		s.orderly()
	})
}

func (s *sim) linked(k Kind) bool {
	for a, n := range s.nodes {
		for b := range s.nodes {
			if a != b && n.link(b) != k {
				return false
			}
		}
	}
	return true
}

// Both sides of a partition go on, and are one again 5 s after the network is.
func TestPartitionHeals(t *testing.T) {
	for _, tt := range []struct {
		members int
		apart   time.Duration
		side    []int
	}{
		{3, 20 * time.Second, []int{3}},
		{3, 90 * time.Second, []int{3}},
		{3, 90 * time.Second, []int{1}},
		{5, 5 * time.Minute, []int{1, 4}},
		{3, time.Hour, []int{2}},
	} {
		t.Run(fmt.Sprintf("%v of %d for %v", tt.side, tt.members, tt.apart), func(t *testing.T) {
			if tt.apart > 2*time.Minute {
				testkit.Slow(t)
			}
			simulate(t, 2, func(s *sim) {
				s.startAll(tt.members)
				var side, rest []string
				for i := 1; i <= tt.members; i++ {
					if slices.Contains(tt.side, i) {
						side = append(side, memName(i))
					} else {
						rest = append(rest, memName(i))
					}
				}
				s.net.Split(side...)
				cut := time.Now()
				linkGone := s.within(2*time.Second, "links across the cut down", func() bool {
					for _, a := range side {
						for _, b := range rest {
							for _, p := range [][2]string{{a, b}, {b, a}} {
								if s.nodes[p[0]].link(p[1]) != LinkDown && s.sees(p[0], p[1]) {
									return false
								}
							}
						}
					}
					return true
				})
				s.within(8*time.Second, "each side alone", func() bool { return s.agree(side...) && s.agree(rest...) })
				apart := time.Since(cut)
				for _, n := range s.nodes {
					n.Advertise([]byte("new words while apart of " + n.Self().ID))
				}
				time.Sleep(tt.apart - time.Since(cut))
				s.net.Heal()
				whole := s.within(5*time.Second, "whole again, with adverts", s.whole)
				t.Logf("links down after %v, sides apart after %v, whole %v after the heal", linkGone, apart, whole)
				s.orderly()
			})
		})
	}
}

func TestSilentDeath(t *testing.T) {
	testkit.Slow(t)
	for _, members := range []int{2, 3, 9} {
		var all []time.Duration
		for seed := range uint64(5) {
			simulate(t, seed, func(s *sim) {
				s.startAll(members)
				victim := memName(members)
				s.net.Split(victim)
				var rest []string
				for i := 1; i < members; i++ {
					rest = append(rest, memName(i))
				}
				all = append(all, s.within(4*time.Second, "death noticed by all", func() bool { return s.agree(rest...) }))
				s.orderly()
			})
		}
		slices.Sort(all)
		t.Logf("%d members: silent death known to all after %v (median %v)", members, all, all[len(all)/2])
	}
}

// An isolated member notices that it is alone: its links say so after 1.3 s.
func TestIsolated(t *testing.T) {
	simulate(t, 3, func(s *sim) {
		s.startAll(3)
		s.net.Split(memName(1))
		n := s.nodes[memName(1)]
		links := s.within(1500*time.Millisecond, "links down", func() bool {
			return n.link(memName(2)) == LinkDown && n.link(memName(3)) == LinkDown
		})
		alone := s.within(5*time.Second, "alone", func() bool { return len(n.Members()) == 1 })
		t.Logf("isolated member: links down after %v, alone after %v", links, alone)
		s.net.Heal()
		s.within(5*time.Second, "whole", s.whole)
	})
}

// A crash breaks the links: the hint comes at once, the verdict later.
func TestCrash(t *testing.T) {
	simulate(t, 4, func(s *sim) {
		s.startAll(3)
		victim := memName(2)
		s.kill(victim)
		hint := s.within(100*time.Millisecond, "links down", func() bool {
			return s.nodes[memName(1)].link(victim) == LinkDown && s.nodes[memName(3)].link(victim) == LinkDown
		})
		verdict := s.within(4*time.Second, "gone", s.whole)
		t.Logf("crash: link down after %v, gone after %v", hint, verdict)
		for _, by := range []int{1, 3} {
			n := s.nodes[memName(by)]
			if n.count(Gone, victim) != 1 || n.lastGone(victim).Left {
				t.Errorf("member %d: Gone events %d, left %v, want one without left", by, n.count(Gone, victim), n.lastGone(victim).Left)
			}
		}
		s.orderly()
	})
}

func (n *simNode) lastGone(name string) (e Event) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, x := range n.events {
		if x.Kind == Gone && x.Member.ID == idOf(name) {
			e = x
		}
	}
	return e
}

// A paused process is skipped and comes back by itself, as the same life.
func TestPause(t *testing.T) {
	for _, pause := range []time.Duration{1400 * time.Millisecond, 10 * time.Second} {
		simulate(t, 5, func(s *sim) {
			s.startAll(3)
			victim := memName(3)
			s.net.Split(victim)
			down := s.within(1500*time.Millisecond, "link down", func() bool { return s.nodes[memName(1)].link(victim) == LinkDown })
			time.Sleep(pause - down)
			s.net.Heal()
			back := s.within(5*time.Second, "back with links", func() bool { return s.whole() && s.linked(LinkUp) })
			t.Logf("pause of %v: link down after %v, all well %v after it", pause, down, back)
			s.orderly()
		})
	}
}

func TestLeave(t *testing.T) {
	for _, loss := range []float64{0, 0.2} {
		simulate(t, 6, func(s *sim) {
			s.startAll(5)
			s.net.SetLoss(loss)
			gone := memName(4)
			left := make(chan error, 1)
			begun := time.Now()
			var leaving sync.WaitGroup
			defer leaving.Wait() // its end has to come first, also when the test fails
			leaving.Go(func() { left <- s.nodes[gone].Leave(context.Background()) })
			rest := []string{memName(1), memName(2), memName(3), memName(5)}
			limit := 500 * time.Millisecond
			if loss > 0 {
				limit = 4 * time.Second
			}
			seen := s.within(limit, "leave seen by all", func() bool { return s.agree(rest...) })
			if err := <-left; err != nil && loss == 0 {
				t.Errorf("leave: %v", err)
			}
			t.Logf("leave with %.0f%% loss: seen by all after %v, done after %v", 100*loss, seen, time.Since(begun))
			for _, name := range rest {
				if loss == 0 && !s.nodes[name].lastGone(gone).Left { // with loss, its end may be noticed before its word comes
					t.Errorf("%s: Gone without Left", name)
				}
			}
			s.kill(gone)
			time.Sleep(10 * time.Second)
			for _, name := range rest {
				if s.nodes[name].count(Gone, gone) != 1 || s.nodes[name].count(Online, gone) != 1 {
					t.Errorf("%s: the leaver came and went %d times", name, s.nodes[name].count(Gone, gone))
				}
			}
			s.start(4)
			s.within(5*time.Second, "returned", s.whole)
			s.orderly()
		})
	}
}

// A process killed and started again on its address before anybody noticed is
// one life ended and another begun.
func TestRestartSameAddress(t *testing.T) {
	for _, dead := range []time.Duration{0, 300 * time.Millisecond, 1500 * time.Millisecond, 10 * time.Second} {
		simulate(t, 7, func(s *sim) {
			s.startAll(3)
			name := memName(2)
			old := s.nodes[name].Self()
			s.kill(name)
			time.Sleep(dead)
			n := s.start(2, func(o *Options) { o.now = time.Now() })
			took := s.within(5*time.Second, "new life seen", s.whole)
			t.Logf("restart after %v: new life and advert seen after %v", dead, took)
			for _, by := range []int{1, 3} {
				m := s.nodes[memName(by)]
				if g, o := m.count(Gone, name), m.count(Online, name); g != 1 || o != 2 {
					t.Errorf("member %d saw %d ends and %d beginnings, want 1 and 2", by, g, o)
				}
			}
			if n.Self().Instance == old.Instance {
				t.Error("instance did not change")
			}
			s.orderly()
		})
	}
}

// A clock that went back must not hide the new life behind the old one.
func TestRestartWithEarlierClock(t *testing.T) {
	for _, dead := range []time.Duration{0, 10 * time.Second, 3 * time.Minute} {
		simulate(t, 8, func(s *sim) {
			s.startAll(3)
			name := memName(3)
			old := s.nodes[name].Self()
			s.kill(name)
			time.Sleep(dead)
			n := s.start(3, func(o *Options) { o.now = time.Now().Add(-24 * time.Hour) })
			took := s.within(15*time.Second, "new life seen", s.whole)
			t.Logf("dead for %v, clock a day back: seen after %v", dead, took)
			if got := n.Self().Epoch; got <= old.Epoch {
				t.Errorf("epoch %d, want above the old life's %d", got, old.Epoch)
			}
			s.orderly()
		})
	}
}

func TestRollingRestart(t *testing.T) {
	simulate(t, 9, func(s *sim) {
		s.startAll(4)
		for round := range 2 {
			for i := 1; i <= 4; i++ {
				name := memName(i)
				if err := s.nodes[name].Leave(context.Background()); err != nil {
					t.Errorf("leave: %v", err)
				}
				s.kill(name)
				time.Sleep(500 * time.Millisecond)
				s.start(i, func(o *Options) { o.Seeds = []string{memName(1), memName(2)} })
				s.within(5*time.Second, fmt.Sprintf("whole after restart %d.%d", round, i), s.whole)
			}
		}
		s.orderly()
	})
}

// Everybody is gone at once and comes back.
func TestColdStartTogether(t *testing.T) {
	simulate(t, 10, func(s *sim) {
		s.startAll(3)
		for i := 1; i <= 3; i++ {
			s.kill(memName(i))
		}
		for i := 1; i <= 3; i++ {
			s.start(i, func(o *Options) { o.Seeds = []string{memName(i%3 + 1)} })
		}
		t.Logf("cold start, each knows one other: whole after %v", s.within(3*time.Second, "whole", s.whole))
		s.orderly()
	})
}

// Every member changes its advert often on a network that loses packets; all
// end up with every member's last word.
func TestAdvertsConverge(t *testing.T) {
	simulate(t, 11, func(s *sim) {
		var log logBuffer
		for i := 1; i <= 6; i++ {
			s.start(i, func(o *Options) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		}
		s.within(5*time.Second, "formed", s.whole)
		s.net.SetLoss(0.2)
		for round := range 40 {
			for name, n := range s.nodes {
				n.Advertise(fmt.Appendf(nil, "%s says %d", name, round))
			}
			time.Sleep(50 * time.Millisecond)
		}
		took := s.within(3*time.Second, "converged", s.whole)
		t.Logf("converged %v after the last of 240 changes at 20%% loss", took)
		if strings.Contains(log.String(), "refused") {
			t.Errorf("members refuse each other's messages:\n%s", log.String())
		}
		s.orderly()
	})
}

// Large adverts have no room in a periodic push/pull; requests repair what the
// direct path missed.
func TestLargeAdvertsRepaired(t *testing.T) {
	simulate(t, 12, func(s *sim) {
		s.startAll(4)
		a, b := memName(2), memName(3)
		s.net.SetCut(func(from, to string) bool { return from == a && to == b || from == b && to == a })
		for name, n := range s.nodes {
			big := make([]byte, 100<<10)
			copy(big, name)
			if err := n.Advertise(big); err != nil {
				t.Fatal(err)
			}
		}
		took := s.within(4*time.Second, "record of a member one cannot reach, through others", func() bool {
			na, nb := s.nodes[a], s.nodes[b]
			na.mu.Lock()
			defer na.mu.Unlock()
			nb.mu.Lock()
			defer nb.mu.Unlock()
			return len(na.view[idOf(b)]) == 100<<10 && len(nb.view[idOf(a)]) == 100<<10
		})
		t.Logf("got each other's 100 KiB advert through others after %v", took)
		s.net.Heal()
		s.within(5*time.Second, "whole", s.whole)
		if err := s.nodes[a].Advertise(make([]byte, MaxAdvert+1)); err == nil {
			t.Error("an advert beyond the limit was accepted")
		}
	})
}

// Packets blocked between two members, streams fine, and one pair apart
// altogether: no flapping.
func TestBadPairDoesNotFlap(t *testing.T) {
	simulate(t, 13, func(s *sim) {
		s.startAll(4)
		a, b := memName(1), memName(2)
		s.net.SetCut(func(from, to string) bool { return from == a && to == b })
		time.Sleep(2 * time.Minute)
		changes := 0
		for _, n := range s.nodes {
			for _, name := range s.order {
				changes += n.count(Gone, name)
			}
		}
		if changes > 8 {
			t.Errorf("%d deaths declared in two minutes of one broken direction, at most 1 per member and minute allowed", changes)
		}
		t.Logf("one direction of one pair broken for 2 min: %d deaths declared, link states %v %v", changes, s.nodes[a].link(b), s.nodes[b].link(a))
		s.net.Heal()
		s.within(5*time.Second, "whole", s.whole)
		s.orderly()
	})
}

// Packets blocked everywhere, streams fine: the cluster forms, stays
// formed, takes newcomers, and says so once a minute per pair at most.
func TestUDPBlocked(t *testing.T) {
	testkit.Slow(t)
	simulate(t, 17, func(s *sim) {
		s.net.BlockUDP(true)
		var log logBuffer
		s.start(1, func(o *Options) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		for i := 2; i <= 4; i++ {
			s.start(i)
		}
		t.Logf("without UDP: 4 members formed after %v", s.within(15*time.Second, "formed without UDP", s.whole))
		begun := time.Now()
		time.Sleep(2 * time.Minute)
		if n := strings.Count(log.String(), "udp blocked"); n == 0 || n > 3*3 {
			t.Errorf("%d warnings in 2 min about 3 members, want some, at most one per member and minute", n)
		}
		for name, n := range s.nodes {
			for _, of := range s.order {
				if c := n.count(Gone, of); c != 0 {
					t.Errorf("%s saw %s die %d times in %v", name, of, c, time.Since(begun))
				}
			}
		}
		s.start(5)
		t.Logf("a fifth one was known to all after %v", s.within(15*time.Second, "newcomer", s.whole))
	})
}

func TestManyMembers(t *testing.T) {
	testkit.Slow(t)
	simulate(t, 18, func(s *sim) {
		const many = 20
		for i := 1; i <= many; i++ {
			s.start(i)
		}
		t.Logf("%d members that know only the first: formed with adverts in %v", many, s.within(3*time.Second, "formed", s.whole))
		for _, n := range s.nodes {
			n.Advertise([]byte("again " + n.Self().ID))
		}
		t.Logf("%d new adverts everywhere after %v", many, s.within(2*time.Second, "new adverts", s.whole))
		s.orderly()
	})
}

func TestLossyNetwork(t *testing.T) {
	testkit.Slow(t)
	simulate(t, 14, func(s *sim) {
		s.startAll(9)
		s.net.SetLoss(0.2)
		time.Sleep(30 * time.Second)
		deaths := 0
		for _, n := range s.nodes {
			for _, name := range s.order {
				deaths += n.count(Gone, name)
			}
		}
		t.Logf("9 members, 20%% loss, 30 s: %d false deaths as seen by single members", deaths)
		s.net.SetLoss(0)
		s.within(10*time.Second, "whole", s.whole)
		s.orderly()
	})
}

func TestLoadSamples(t *testing.T) {
	simulate(t, 15, func(s *sim) {
		s.startAll(3)
		s.nodes[memName(1)].Load([]byte("busy"))
		s.within(time.Second, "load sample at both others", func() bool {
			return s.nodes[memName(2)].count(Load, memName(1)) == 1 && s.nodes[memName(3)].count(Load, memName(1)) == 1
		})
	})
}

var (
	scheduleCount = flag.Int("cluster.schedules", 8, "random fault schedules to simulate, with KZFAST_SOAK=1 2000")
	scheduleSeed  = flag.Uint64("cluster.seed", 0, "seed of the first one, 0 = random")
)

// agreement bounds the time from the end of a storm until all members agree.
const agreement = 5 * time.Second

// Schedules on which it is hard to agree: members are restarted together while
// others hold their earlier lives.
func TestFoundSchedules(t *testing.T) {
	testkit.Slow(t)
	for _, seed := range []uint64{13086999694675521258, 10745570392913063064} {
		for range 3 { // memberlist has random numbers of its own
			simulate(t, seed, func(s *sim) { t.Logf("seed %d: agreement after %v", seed, s.storm(seed)) })
		}
	}
}

// Random schedules of kills, restarts, leaves, partitions, pauses and loss;
// after the last one the network is good and all must agree.
func TestRandomSchedules(t *testing.T) {
	testkit.Slow(t)
	schedules := *scheduleCount
	if os.Getenv("KZFAST_SOAK") == "1" {
		schedules = max(schedules, 2000)
	}
	base := *scheduleSeed
	for base == 0 {
		base = rand.Uint64()
	}
	var all []time.Duration
	for i := range uint64(schedules) {
		seed := base + i
		simulate(t, seed, func(s *sim) { all = append(all, s.storm(seed)) })
		if t.Failed() {
			t.Fatalf("again with: go test ./cluster -run TestRandomSchedules -cluster.schedules 1 -cluster.seed %d", seed)
		}
	}
	slices.Sort(all)
	t.Logf("%d schedules from seed %d: agreement after %v (median), %v (longest)", schedules, base, all[len(all)/2], all[len(all)-1])
}

// storm gives how long the members took to agree after it.
func (s *sim) storm(seed uint64) time.Duration {
	rng := rand.New(rand.NewPCG(seed, 2))
	members := 3 + rng.IntN(3)
	s.startAll(members)
	seeds := func(o *Options) { o.Seeds = []string{memName(1), memName(2)} }
	for range 6 + rng.IntN(6) {
		i := 1 + rng.IntN(members)
		name := memName(i)
		n := s.nodes[name]
		switch rng.IntN(7) {
		case 0:
			if n != nil {
				s.kill(name)
			}
		case 1:
			if n == nil {
				s.start(i, seeds)
			}
		case 2:
			if n != nil {
				s.kill(name)
			}
			s.start(i, seeds)
		case 3:
			if n != nil {
				n.Leave(context.Background())
				s.kill(name)
			}
		case 4:
			s.net.Split(name, memName(1+rng.IntN(members)))
		case 5:
			s.net.Heal()
		case 6:
			s.net.SetLoss(0.3 * rng.Float64())
		}
		for _, n := range s.nodes {
			n.Advertise(fmt.Appendf(nil, "%s %d", n.Self().ID, rng.Uint64()))
		}
		time.Sleep(time.Duration(rng.Int64N(int64(12 * time.Second))))
	}
	s.net.Heal()
	s.net.SetLoss(0)
	for i := 1; i <= members; i++ {
		if s.nodes[memName(i)] == nil {
			s.start(i, seeds)
		}
	}
	took := s.within(agreement, fmt.Sprintf("agreement after the storm of seed %d", seed), s.whole)
	s.orderly()
	return took
}

// The partition test would be worth nothing if memberlist healed by itself.
func TestPartitionStaysWithoutHealLoop(t *testing.T) {
	simulate(t, 16, func(s *sim) {
		s.startAll(3)
		for _, n := range s.nodes {
			n.heal.cancel()
		}
		s.net.Split(memName(3))
		time.Sleep(90 * time.Second)
		s.net.Heal()
		time.Sleep(2 * time.Minute)
		if s.whole() {
			t.Error("the cluster healed without the heal loop: the loop's test proves nothing")
		}
	})
}

// All members but one are killed and started again at once, as by a power
// failure. The one that lived holds their earlier lives with high incarnations.
func TestRestartTogether(t *testing.T) {
	testkit.Slow(t)
	for members, seeds := range map[int]uint64{5: 5, 12: 1} {
		var longest time.Duration
		for seed := range seeds {
			simulate(t, 20+seed, func(s *sim) {
				s.startAll(members)
				for round := range 10 {
					for _, n := range s.nodes {
						n.Advertise(fmt.Appendf(nil, "%s says %d", n.Self().ID, round))
					}
					time.Sleep(150 * time.Millisecond)
				}
				for i := 2; i <= members; i++ {
					s.kill(memName(i))
				}
				for i := 2; i <= members; i++ {
					s.start(i, func(o *Options) { o.Seeds = []string{memName(i%members + 1), memName(2)} })
				}
				longest = max(longest, s.within(2*time.Second, "everybody sees and links everybody", func() bool { return s.whole() && s.linked(LinkUp) }))
				s.orderly()
			})
		}
		t.Logf("%d of %d members restarted together: whole after at most %v", members-1, members, longest)
	}
}

// A slow or dead DNS delays neither the start nor the joins of known members.
func TestSlowDNS(t *testing.T) {
	simulate(t, 20, func(s *sim) {
		s.startAll(2)
		begun := time.Now()
		n := s.start(3, func(o *Options) {
			o.Seeds = []string{"slow.test:1", memName(1)}
			o.lookup = slowDNS
			o.settle = 0
		})
		if took := time.Since(begun); took > 5*time.Second {
			t.Errorf("start took %v", took)
		}
		s.within(2*time.Second, "joined by the other seed", func() bool { return len(n.Members()) == 3 })
	})
}

// Members that share too few processors answer each other late. They must not make that worse:
// every pair once exchanged states again and again, as their links did not come about.
func TestSlowMembersFindTogether(t *testing.T) {
	simulate(t, 16, func(s *sim) {
		const members = 16
		s.net.SetDelay(400 * time.Millisecond)
		for i := 1; i <= members; i++ {
			s.start(i, func(o *Options) { o.Profile = LAN })
		}
		took := s.within(15*time.Second, "whole, links up", func() bool { return s.whole() && s.linked(LinkUp) })
		visits := uint64(0)
		for _, n := range s.nodes {
			visits += n.Stats().TCPOut.Messages
		}
		if visits > 10*members*members {
			t.Errorf("%d connections between %d members", visits, members)
		}
		t.Logf("%d members that answer after half a second: whole after %v, %d connections", members, took, visits)
	})
}
