package members

import (
	"flag"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

var seeds = flag.Int("seeds", 6, "number of seeds for each simulation")

var fourthHost = []int{100, 100, 100, 0}

func TestClusterEvensOutAndStops(t *testing.T) {
	testkit.Slow(t)
	for name, start := range map[string]struct {
		counts    []int
		necessary int
	}{
		"rolling restart": {[]int{120, 173, 7}, 93},
		"fourth host":     {fourthHost, 75},
		"one has all":     {[]int{300, 0, 0}, 200},
		"eighth host":     {[]int{200, 200, 200, 200, 200, 200, 200, 0}, 175},
	} {
		for frontName, f := range map[string]loadBalancer{"least connections": leastConnections, "round robin": roundRobin, "random": random} {
			t.Run(name+"/"+frontName, func(t *testing.T) {
				closesPerMove := len(start.counts) // all but one in that many go to a member that has enough
				if frontName == "least connections" {
					closesPerMove = 1
				}
				var closes, disturbed, ticks int
				simulate(t, f, start.counts, func(s *simulation) {
					s.settle()
					s.wantEven()
					s.wantAtMost("clients disturbed", len(s.disturbed), start.necessary*13/10)
					s.wantAtMost("closes", s.closes, closesPerMove*start.necessary*13/10)
					closes, disturbed, ticks = closes+s.closes, disturbed+len(s.disturbed), ticks+s.lastClose
				})
				t.Logf("%d necessary; on average %d closes of %d clients in %d s", start.necessary, closes / *seeds, disturbed / *seeds, ticks / *seeds)
			})
		}
	}
}

func TestEvenClusterIsLeftAlone(t *testing.T) {
	for _, counts := range [][]int{{108, 100, 92}, {1, 0, 0}, {2, 1, 1, 0}, {0, 0}, {50}} {
		simulate(t, random, counts, func(s *simulation) {
			s.run(20)
			s.churn = 5
			s.settle()
			s.wantAtMost("closes", s.closes, 0)
		})
	}
}

func TestChurnDoesNotKeepItGoing(t *testing.T) {
	simulate(t, random, fourthHost, func(s *simulation) {
		s.churn = 3
		s.settle()
		s.wantAtMost("closes", s.closes, 600)
	})
}

func TestStickyFrontEndsIt(t *testing.T) {
	simulate(t, sticky, fourthHost, func(s *simulation) {
		s.settle()
		s.wantAtMost("clients disturbed", len(s.disturbed), 40) // slow ones are not back in time to be closed again
		s.wantAtMost("closes", s.closes, 170)
		if got := s.hosts[0].last; got != NoEffect {
			t.Errorf("last event %q", got)
		}
	})
}

func TestFrontThatNoticesLate(t *testing.T) {
	simulate(t, sticky, fourthHost, func(s *simulation) {
		s.run(150)
		s.front = leastConnections
		s.settle()
		s.wantEven()
	})
}

func TestClientsThatNeverReturn(t *testing.T) {
	simulate(t, random, fourthHost, func(s *simulation) {
		s.lossRate = 1
		s.settle()
		s.wantAtMost("clients lost", s.closes, 15)
		if got := s.hosts[0].last; got != NoReturn {
			t.Errorf("last event %q", got)
		}
	})
}

func TestSomeClientsNeverReturn(t *testing.T) {
	simulate(t, leastConnections, fourthHost, func(s *simulation) {
		s.lossRate = 0.2
		s.settle()
		s.wantEven()
		s.wantAtMost("closes", s.closes, 75*13/10)
	})
}

func TestSharesFollowWeights(t *testing.T) {
	simulate(t, leastConnections, []int{100, 100, 100}, func(s *simulation) {
		s.run(60)
		s.hosts[2].Weight = 4
		s.settle()
		s.wantShares(50, 50, 200)
	})
}

func TestFullMemberOnlyGives(t *testing.T) {
	simulate(t, leastConnections, []int{200, 20, 0}, func(s *simulation) {
		s.hosts[0].IsFull, s.hosts[1].IsFull = true, true
		s.settle()
		s.wantShares(100, 20, 100)
	})
}

func TestPauseAndJoinInTheMiddle(t *testing.T) {
	simulate(t, leastConnections, fourthHost, func(s *simulation) {
		s.run(settleTicks + 4)
		before := s.closes
		s.isPaused = true
		s.run(100)
		s.wantAtMost("closes", s.closes, before)
		s.isPaused = false
		s.run(settleTicks + 4)
		s.join(0)
		s.settle()
		s.wantEven()
		s.wantAtMost("closes", s.closes, 120*13/10)
	})
}

func TestEndIsReportedAfterPause(t *testing.T) {
	var last RebalanceEvent
	p := RebalancePlanner{Self: "a", Report: func(e RebalanceEvent) { last = e }}
	for _, phase := range []struct {
		clients int
		want    RebalanceEvent
	}{{0, Started}, {100, Finished}} {
		for tick := range settleTicks {
			p.Step([]MemberLoad{{ID: "a", Clients: 100, Weight: 1}, {ID: "b", Clients: phase.clients, Weight: 1}}, tick > 0, 10)
		}
		if last != phase.want {
			t.Errorf("got %q, want %q", last, phase.want)
		}
	}
}

// One client may leave by chance, or have been counted twice during its move.
func TestOneMissingClientDoesNotEndThePlan(t *testing.T) {
	var last RebalanceEvent
	p := RebalancePlanner{Self: "a", Report: func(e RebalanceEvent) { last = e }}
	a, b, closes := 12, 0, 0
	for range 600 {
		for range p.Step([]MemberLoad{{ID: "a", Clients: a, Weight: 1}, {ID: "b", Clients: b, Weight: 1}}, true, 5) {
			a--
			if closes++; closes > 1 {
				b++
			}
		}
	}
	if last != Finished || a > b+1 {
		t.Errorf("%d and %d clients after %q", a, b, last)
	}
}

func TestRecoveryOfDesertedMemberStartsAnotherAttempt(t *testing.T) {
	simulate(t, sticky, fourthHost, func(s *simulation) {
		s.settle()
		s.front = leastConnections
		s.connect(s.hosts[3])
		s.run(recoveryTicks + settleTicks + 4)
		s.wantAtMost("ticks since the last close", s.now-s.lastClose, settleTicks)
		s.settle()
		s.wantEven()
	})
}
