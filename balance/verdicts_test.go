package balance

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

var allPolicies = []Policy{Random, RoundRobin, LeastConnections, Weighted, Local, Auto}

func oneOf[T any](f *fleet, values ...T) T { return values[f.rand.IntN(len(values))] }

// Chance can get a member avoided in a shared outage, but only for moments after it, and without touching affinity.
func TestNoHealthyMemberIsAvoided(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(100) {
		f := newFleet(seed, []int{2, 3, 3, 5, 2, 3, 3, 10}[seed%8])
		f.policy, f.follows = oneOf(f, allPolicies...), oneOf(f, true, false)
		f.stay, f.addresses = oneOf(f, 0, time.Second, time.Minute), oneOf(f, 0, 0, 1, 4)
		rate, outageAt, outage := oneOf(f, 0.2, 1, 5, 30), 20+f.rand.IntN(20), oneOf(f, 0, 1, 3, 10, 30)
		for second := range 90 {
			for _, m := range f.members {
				if m.failsAfter = 0; outageAt <= second && second < outageAt+outage {
					m.failsAfter = step
				}
			}
			f.run(time.Second, rate)
			isNearOutage := outage > 0 && outageAt <= second && second < outageAt+outage+15
			if f.releasesAffinity() || f.avoided() != "" && !isNearOutage {
				t.Errorf("fleet %d avoids %s after %d s: %d members, policy %d, redirects %t, %v clients/s, outage of %d s at %d s",
					seed, f.avoided(), second, len(f.members), f.policy, f.follows, rate, outage, outageAt)
				break
			}
		}
	}
}

// A tally counts the attempts of good clients.
type tally struct{ attempts, failures, atLast int }

func (f *fleet) count(d time.Duration, rate float64) (n tally) {
	f.onAttempt = func(_, server *fleetMember, succeeded bool) {
		if n.attempts++; !succeeded {
			n.failures++
		}
		if server == f.members[len(f.members)-1] {
			n.atLast++
		}
	}
	f.run(d, rate)
	return n
}

var illnesses = map[string]func(m *fleetMember){
	"fails at once": func(m *fleetMember) { m.failsAfter = step },
	"fails late":    func(m *fleetMember) { m.failsAfter = 3 * time.Second },
	"firewalled":    func(m *fleetMember) { m.isFirewalled = true },
}

func TestIllMemberIsAvoidedAndReadmitted(t *testing.T) {
	testkit.Slow(t)
	for name, fallIll := range illnesses {
		for i, c := range []struct {
			size, addresses int
			rate            float64
		}{{3, 0, 1}, {3, 0, 100}, {10, 0, 100}, {10, 0, 1}, {2, 0, 10}, {3, 1, 10}} {
			for _, policy := range allPolicies[i%2*3:][:3] {
				t.Run(fmt.Sprintf("%s/%+v/policy=%d", name, c, policy), func(t *testing.T) {
					f := newFleet(uint64(10*i)+uint64(policy), c.size)
					f.policy, f.addresses, f.follows = policy, c.addresses, name == "firewalled" || policy%2 == 0
					checkIllness(t, f, c.rate, fallIll)
				})
			}
		}
	}
}

func checkIllness(t *testing.T, f *fleet, rate float64, fallIll func(*fleetMember)) {
	ill, period := f.members[len(f.members)-1], time.Duration(max(400/rate, 15))*time.Second
	f.run(30*time.Second, rate)
	fallIll(ill)
	lost := f.count(20*time.Second, rate).failures
	for i := 0; lost < 20 && f.avoided() == "" && i < 1000; i++ {
		lost += f.count(time.Second, rate).failures
	}
	trials := f.entries * (2 + int(period/(40*time.Second)))
	if n := f.count(period, rate); 100*(n.failures-trials) > 3*n.attempts {
		t.Errorf("after the first %d, %d of %d clients fail", lost, n.failures, n.attempts)
	}
	ill.failsAfter, ill.isFirewalled = 0, false
	if f.run(50*time.Second, rate); f.avoided() != "" {
		t.Error("the member is still avoided 50 s after its repair")
	}
	if n := f.count(period, rate); 2*len(f.members)*n.atLast < n.attempts {
		t.Errorf("after its repair, the member gets %d of %d clients", n.atLast, n.attempts)
	}
}

func TestMemberServesAgainSoonAfterADeploy(t *testing.T) {
	for seed := range uint64(20) {
		f := newFleet(seed, 3)
		f.follows = seed%2 == 0
		f.run(10*time.Second, 20)
		f.members[2].failsAfter = step
		f.run(8*time.Second, 20)
		f.members[2].failsAfter = 0
		if f.run(15*time.Second, 20); f.avoided() != "" {
			t.Errorf("fleet %d still avoids the member", seed)
		}
	}
}

// illFleet returns three members, of which the last is avoided.
func illFleet(t *testing.T) (*fleet, *fleetMember) {
	f := newFleet(1, 3)
	f.members[2].failsAfter = step
	if f.run(10*time.Second, 20); f.avoided() != f.members[2].id {
		t.Fatal("the ill member is not avoided")
	}
	return f, f.members[2]
}

func TestRestartEndsTheVerdict(t *testing.T) {
	for name, fallIll := range illnesses {
		f := newFleet(1, 3)
		f.follows = true
		ill := f.members[2]
		fallIll(ill)
		if f.run(20*time.Second, 20); f.avoided() != ill.id {
			t.Fatalf("a member that %s is not avoided", name)
		}
		*ill = fleetMember{Directory: cluster(Options{SelfID: ill.id, now: f.now}, 3), id: ill.id}
		if f.run(3*time.Second, 0); f.avoided() != "" {
			t.Errorf("a member that %s is still avoided", name)
		}
	}
}

func TestOperatorEndsTheVerdictAtAllMembers(t *testing.T) {
	for name, fallIll := range illnesses {
		f := newFleet(1, 3)
		f.follows = true
		ill := f.members[2]
		fallIll(ill)
		f.run(20*time.Second, 20)
		if f.run(6*time.Second, 0); f.avoided() != ill.id {
			t.Fatalf("a member that %s is not avoided", name)
		}
		ill.recorder.EndStreak()
		ill.arrivals.EndStreak()
		if f.run(3*time.Second, 0); f.avoided() != "" {
			t.Errorf("a member that %s is still avoided", name)
		}
	}
}

func TestObservingDivertsNobody(t *testing.T) {
	f := newFleet(1, 3)
	for _, m := range f.members {
		m.OnlyObserves.Store(true)
	}
	f.members[2].failsAfter = step
	f.run(10*time.Second, 20)
	if n := f.count(30*time.Second, 20); 4*n.atLast < n.attempts || f.avoided() != "" {
		t.Errorf("the ill member gets %d of %d clients", n.atLast, n.attempts)
	}
	if x := f.members[0].Diagnoses()[2]; x.Condition != Failing || x.IsAvoided {
		t.Errorf("its diagnosis is %+v", x)
	}
}

func TestRollbackToAnEarlierReleaseEndsTheVerdict(t *testing.T) {
	f, ill := illFleet(t)
	*ill = fleetMember{Directory: cluster(Options{SelfID: ill.id, now: f.now}, 3), id: ill.id, isSilent: true}
	if f.run(10*time.Second, 20); f.avoided() != "" {
		t.Error("the member is still avoided, although it keeps its clients and cannot report that")
	}
	if share := f.members[0].Diagnoses()[2].SuccessRate(); share != nil {
		t.Errorf("its share of successes is %v, want none", *share)
	}
}

func TestPreviewAtAnAvoidedMemberNamesAnother(t *testing.T) {
	_, ill := illFleet(t)
	if got, _ := ill.PickNear(&Query{Balancer: echo, Preview: 1, Policy: Auto}); got.Member == ill.id {
		t.Error("the preview keeps the client at the avoided member")
	}
}

func TestNobodyIsRefusedOnAnEstimate(t *testing.T) {
	f, ill := illFleet(t)
	got, _ := ill.PickNear(&Query{Balancer: echo, Avoid: []string{f.members[0].id, f.members[1].id}})
	if got.Member != ill.id {
		t.Fatalf("a client that has tried the others is sent to %s", got.Member)
	}
	if ill.LocalTarget(echo, got.URI) != got {
		t.Error("a client that is there already cannot stay")
	}
}

func TestVerdictEndsWhenAllFailAlike(t *testing.T) {
	f, _ := illFleet(t)
	f.members[0].failsAfter, f.members[1].failsAfter = step, step
	if f.run(10*time.Second, 20); f.avoided() != "" {
		t.Errorf("%s is still avoided", f.avoided())
	}
}

// The member closes its clients too late for a verdict, or plain requests do not reach it, or its release reports nothing.
func TestLoadGivesAnIllMemberAtMostOneAndAHalfTurns(t *testing.T) {
	testkit.Slow(t)
	for name, change := range map[string]func(*fleet, *fleetMember){
		"relays":          func(_ *fleet, m *fleetMember) { m.failsAfter = 7 * time.Second },
		"redirects":       func(f *fleet, m *fleetMember) { f.follows, m.failsAfter = true, 7*time.Second },
		"sole entry":      func(f *fleet, m *fleetMember) { f.entries, m.failsAfter = 1, 7*time.Second },
		"very late":       func(f *fleet, m *fleetMember) { f.entries, m.failsAfter = 1, 20*time.Second },
		"serves a few":    func(_ *fleet, m *fleetMember) { m.failsAfter, m.spares = step, 0.5 },
		"plain requests":  func(f *fleet, m *fleetMember) { f.follows, f.isPlain, m.isFirewalled = true, true, true },
		"earlier release": func(f *fleet, m *fleetMember) { f.follows, f.entries, m.isSilent, m.failsAfter = true, 2, true, step },
	} {
		for _, size := range []int{3, 10} {
			for _, rate := range []float64{1, 100} {
				f := newFleet(1, size)
				f.policy, f.stay = LeastConnections, 5*time.Minute
				change(f, f.members[size-1])
				f.run(time.Minute, rate)
				n := f.count(time.Duration(max(1000/rate, 60))*time.Second, rate)
				if turns := float64(size*n.atLast) / float64(n.attempts); turns > 1.5 {
					t.Errorf("%s, %d members, %v clients/s: the member gets %.2f times its turn", name, size, rate, turns)
				}
			}
		}
	}
}

func TestEmptyHealthyMemberFillsWithoutABound(t *testing.T) {
	for _, follows := range []bool{false, true} {
		for _, entries := range []int{1, 3} {
			for _, rate := range []float64{1, 20} {
				f := newFleet(1, 3)
				f.policy, f.follows, f.entries, f.stay = LeastConnections, follows, entries, time.Hour
				f.members[0].conns, f.members[1].conns = 2000, 2000
				if n := f.count(time.Minute, rate); float64(3*n.atLast) < 1.7*float64(n.attempts) {
					t.Errorf("redirects %t, %d entries, %v clients/s: the empty member gets %d of %d clients", follows, entries, rate, n.atLast, n.attempts)
				}
			}
		}
	}
}

func TestVisitsAtItsOwnURLCostAMemberNoClients(t *testing.T) {
	f := newFleet(1, 3)
	f.policy, f.entries, f.stay = LeastConnections, 1, 24*time.Hour
	visited := f.members[2]
	for range 90 {
		visited.recorder.Respond(fleetClient{}.origin, 200)
		visited.recorder.Respond(fleetClient{}.origin, 200)
		f.run(time.Second, 1)
	}
	if total := f.members[0].conns + f.members[1].conns + visited.conns; 4*visited.conns < total {
		t.Errorf("the member has %d of %d clients", visited.conns, total)
	}
}

func TestMemberOfAnEarlierReleaseGetsItsShare(t *testing.T) {
	for _, follows := range []bool{false, true} {
		f := newFleet(1, 3)
		f.policy, f.follows, f.stay, f.members[2].isSilent = LeastConnections, follows, time.Second, true
		f.run(10*time.Second, 20)
		if n := f.count(time.Minute, 20); 100*n.atLast < 27*n.attempts {
			t.Errorf("with redirects %t, it gets %d of %d clients", follows, n.atLast, n.attempts)
		}
	}
}

func TestShortSessionsAtAnEarlierReleaseKeepTheirShare(t *testing.T) {
	f := newFleet(1, 2)
	f.policy, f.follows, f.entries, f.stay, f.members[1].isSilent = LeastConnections, true, 1, time.Second, true
	f.run(10*time.Second, 100)
	if n := f.count(20*time.Second, 100); 3*n.atLast < n.attempts {
		t.Errorf("the second member gets %d of %d clients", n.atLast, n.attempts)
	}
}

func TestSoleEntrySharesShortSessions(t *testing.T) {
	for _, stay := range []time.Duration{200 * time.Millisecond, time.Second, time.Minute} {
		f := newFleet(1, 3)
		f.policy, f.entries, f.stay = LeastConnections, 1, stay
		f.run(10*time.Second, 100)
		if n := f.count(20*time.Second, 100); 4*n.atLast < n.attempts {
			t.Errorf("with sessions of %v, the last member gets %d of %d clients", stay, n.atLast, n.attempts)
		}
	}
}

// Release 1.9.0 lists an avoided target twice. Each member reaches its own verdict, so it is an ordinary target.
func TestAvoidedTargetOfAnAdvertIsNotDisabled(t *testing.T) {
	const target = "ws://10.0.0.1:8001/echo"
	var e Entry
	err := formats.Each(formats.AppendText(formats.AppendText(nil, tagDisabled, target), tagAvoided, target), e.field)
	if err != nil || !slices.Equal(e.Targets, []string{target}) || len(e.Disabled) > 0 {
		t.Errorf("got %+v, %v", e, err)
	}
}
