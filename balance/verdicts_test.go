package balance

import (
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/reload/formats"
)

var fleets = flag.Int("fleets", 300, "the number of healthy fleets in TestNoHealthyMemberIsAvoided")

var firstFleet = flag.Uint64("first-fleet", 0, "the seed of the first of them")

var allPolicies = []Policy{Random, RoundRobin, LeastConnections, Weighted, Local, Auto}

func oneOf[T any](f *fleet, values ...T) T { return values[f.rand.IntN(len(values))] }

func TestNoHealthyMemberIsAvoided(t *testing.T) {
	for seed := *firstFleet; seed < *firstFleet+uint64(*fleets); seed++ {
		f := newFleet(seed, []int{2, 3, 3, 5, 2, 3, 3, 10}[seed%8])
		f.policy, f.follows, f.entries = oneOf(f, allPolicies...), oneOf(f, true, false), oneOf(f, 1, f.entries, f.entries)
		f.stay, f.badShare, f.addresses = oneOf(f, 0, time.Second, time.Minute), oneOf(f, 0, 0.05, 0.2, 0.5), oneOf(f, 0, 0, 1, 4)
		rate, outageAt, outage := oneOf(f, 0.2, 1, 5, 30), 20+f.rand.IntN(20), oneOf(f, 0, 1, 3, 10, 30)
		for second := range 90 {
			for _, m := range f.members {
				if m.failsAfter = 0; outageAt <= second && second < outageAt+outage {
					m.failsAfter = step
				}
			}
			if f.run(time.Second, rate); f.avoided() != "" {
				t.Errorf("fleet %d avoids %s after %d s: %d members, %d entries, policy %d, redirects %t, %v clients/s from %d addresses, %v bad, outage of %d s at %d s",
					seed, f.avoided(), second, len(f.members), f.entries, f.policy, f.follows, rate, f.addresses, f.badShare, outage, outageAt)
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
	ill, period := f.members[len(f.members)-1], time.Duration(max(300/rate, 15))*time.Second
	f.run(30*time.Second, rate)
	fallIll(ill)
	lost := f.count(10*time.Second, rate).failures
	for i := 0; lost < 20 && f.avoided() == "" && i < 1000; i++ {
		lost += f.count(time.Second, rate).failures
	}
	if n := f.count(period, rate); 100*n.failures > 3*n.attempts {
		t.Errorf("after the first %d, %d of %d clients fail", lost, n.failures, n.attempts)
	}
	ill.failsAfter, ill.isFirewalled = 0, false
	f.run(time.Minute, rate)
	if n := f.count(period, rate); 2*len(f.members)*n.atLast < n.attempts {
		t.Errorf("a minute after its recovery, the member gets %d of %d clients", n.atLast, n.attempts)
	}
}

func TestBadClientsDoNotUseUpTheTrials(t *testing.T) {
	const seeds = 20
	for _, c := range []struct {
		rate      float64
		addresses int
	}{{1.3, 0}, {1.3, 4}} {
		var sum tally
		late := 0
		for seed := range uint64(seeds) {
			f := newFleet(seed, 3)
			ill := f.members[2]
			f.addresses, f.badShare = c.addresses, 0.2
			f.run(20*time.Second, c.rate)
			ill.failsAfter = step
			for !ill.Avoids(ill.id) && f.steps < 3000 {
				f.run(time.Second, c.rate)
			}
			f.run(10*time.Second, c.rate)
			n := f.count(time.Duration(80+2*seed)*time.Second, c.rate)
			sum.attempts, sum.failures, ill.failsAfter = sum.attempts+n.attempts, sum.failures+n.failures, 0
			if f.run(time.Minute, c.rate); f.avoided() != "" {
				late++
			}
		}
		if 100*sum.failures > 3*sum.attempts {
			t.Errorf("%+v: %d of %d good clients fail", c, sum.failures, sum.attempts)
		}
		if late > seeds/5 {
			t.Errorf("%+v: %d of %d members are still avoided a minute after their recovery", c, late, seeds)
		}
	}
}

func TestOutsiderGetsNoMemberAvoided(t *testing.T) {
	outsider := fleetClient{netip.MustParseAddr("203.0.113.7"), true}
	for name, attack := range map[string]func(f *fleet, victim *fleetMember){
		"fails on purpose": func(f *fleet, victim *fleetMember) {
			f.serve(victim, outsider)
			f.serve(f.members[0], fleetClient{addr: outsider.addr})
		},
		"ignores redirects": func(f *fleet, victim *fleetMember) {
			entry, v := f.members[0], VisitorAt(outsider.addr)
			to, _ := entry.Pick(&Query{Balancer: echo})
			if entry.Redirected(v, to); to.Member != victim.id {
				f.byID[to.Member].arrivals.Add(v)
			}
		},
	} {
		for _, rate := range []float64{0.05, 1, 20} {
			f := newFleet(1, 3)
			f.follows = true
			f.run(2*time.Minute, rate)
			for i := range 3000 {
				for range 5 {
					attack(f, f.members[2])
				}
				if f.run(step, rate); f.avoided() != "" {
					t.Fatalf("beside %v clients a second, an outsider that %s gets %s avoided after %v", rate, name, f.avoided(), time.Duration(i)*step)
				}
			}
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

func TestClientIsNotRedirectedToWhereItHasJustFailed(t *testing.T) {
	f := newFleet(1, 3)
	ill := f.members[2]
	f.run(10*time.Second, 5)
	ill.failsAfter = step
	var c fleetClient
	for range 5 {
		c = f.newClient()
		f.serve(ill, c)
	}
	sentBack := func(c fleetClient) int {
		return spread(t, f.members[0].Directory, &Query{Balancer: echo, Client: c.addr, Visitor: VisitorAt(c.addr)}, 30)[ill.id]
	}
	f.run(7*time.Second, 0)
	if again, others := sentBack(c), sentBack(f.newClient()); again > 0 || others == 0 {
		t.Errorf("of 30 redirects, %d of a client that has failed lead there, and %d of another", again, others)
	}
	if f.run(doubtTime, 0); sentBack(c) == 0 {
		t.Error("the client is kept from a member against which there is no verdict")
	}
}

func TestRestartDoesNotReadmit(t *testing.T) {
	f, ill := illFleet(t)
	for _, m := range f.members[:2] {
		m.Drop(ill.id)
	}
	*ill = fleetMember{Directory: cluster(Options{SelfID: ill.id, now: f.now}, 3), id: ill.id}
	if f.run(3*time.Second, 0); !f.members[0].Avoids(ill.id) {
		t.Error("the member is readmitted without a success")
	}
	if f.run(30*time.Second, 20); f.avoided() != "" {
		t.Error("the member is not readmitted by its successes")
	}
}

func TestRollbackToAnEarlierReleaseEndsTheVerdict(t *testing.T) {
	f, ill := illFleet(t)
	*ill = fleetMember{Directory: cluster(Options{SelfID: ill.id, now: f.now}, 3), id: ill.id, isSilent: true}
	if f.run(10*time.Second, 20); f.avoided() != "" {
		t.Error("the member is still avoided, although it keeps its clients and cannot report that")
	}
	if share := f.members[0].Assessments()[2].Success(); share != nil {
		t.Errorf("its share of successes is %v, want none", *share)
	}
}

func TestPreviewAtAnAvoidedMemberNamesAnother(t *testing.T) {
	_, ill := illFleet(t)
	if got, _ := ill.PickNear(&Query{Balancer: echo, Trial: 1, Counted: true}); got.Member == ill.id {
		t.Error("the preview keeps the client at the avoided member")
	}
}

func TestNobodyIsRefusedOnAnEstimate(t *testing.T) {
	f, ill := illFleet(t)
	for name, q := range map[string]*Query{
		"has tried the others": {Balancer: echo, Avoid: []string{f.members[0].id, f.members[1].id}},
		"is there already":     {Balancer: echo, Policy: Local, Counted: true},
	} {
		if got, _ := ill.PickNear(q); got.Member != ill.id {
			t.Errorf("a client that %s is sent to %s", name, got.Member)
		}
	}
}

func TestVerdictEndsWhenAllFailAlike(t *testing.T) {
	f, _ := illFleet(t)
	f.members[0].failsAfter, f.members[1].failsAfter = step, step
	if f.run(10*time.Second, 20); f.avoided() != "" {
		t.Errorf("%s is still avoided", f.avoided())
	}
}

// failCrowd has 14 bad clients retry at each of members for some seconds, in which no good client comes.
func (f *fleet) failCrowd(seconds int, members ...*fleetMember) {
	crowd := make([]fleetClient, 14)
	for i := range crowd {
		crowd[i] = fleetClient{netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), true}
	}
	for range seconds {
		for _, m := range members {
			for _, c := range crowd {
				f.serve(m, c)
			}
		}
		f.run(time.Second, 0)
	}
}

func TestBadClientsAloneDoNotEndAVerdict(t *testing.T) {
	f, ill := illFleet(t)
	if f.failCrowd(20, f.members[:2]...); !f.members[0].Avoids(ill.id) {
		t.Error("the ill member is readmitted")
	}
}

func TestRecoveredMemberIsTriedAtOnceWhenTheOthersFail(t *testing.T) {
	f, ill := illFleet(t)
	f.members[0].failsAfter, f.members[1].failsAfter = step, step
	f.failCrowd(20, f.members[:2]...)
	f.run(3*time.Second, 2)
	ill.failsAfter = 0
	if f.run(12*time.Second, 1); f.members[0].Avoids(ill.id) {
		t.Error("the only member that works is still avoided")
	}
}

func TestDoubtGivesALeakyMemberNoExtraTurn(t *testing.T) {
	f := newFleet(1, 3)
	leaky := f.members[2]
	leaky.failsAfter = 8 * time.Second
	f.run(time.Minute, 10)
	f.failCrowd(8, f.members[:2]...)
	client := netip.MustParseAddr("192.0.2.1")
	if n := spread(t, f.members[0].Directory, &Query{Balancer: echo, Client: client, Visitor: VisitorAt(client)}, 300)[leaky.id]; n > 130 {
		t.Errorf("the leaky member gets %d of 300 redirects", n)
	}
}

func TestIdleMemberIsTriedForAComparison(t *testing.T) {
	f := newFleet(1, 3)
	f.entries, f.members[0].failsAfter = 1, step
	if f.run(15*time.Second, 20); f.avoided() != f.members[0].id {
		t.Error("the member that gets all clients, and fails them, is not avoided")
	}
}

func TestEmptinessOfAnEarlierReleaseAttractsNoClients(t *testing.T) {
	for _, follows := range []bool{false, true} {
		f := newFleet(1, 3)
		old := f.members[2]
		f.policy, f.follows, f.entries, old.isSilent, old.failsAfter = LeastConnections, follows, 2, true, step
		f.run(10*time.Second, 20)
		if n := f.count(time.Minute, 20); 50*n.failures > n.attempts {
			t.Errorf("with redirects %t, %d of %d clients of healthy members fail", follows, n.failures, n.attempts)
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

func TestEarlierReleasesTakeAnAvoidedTargetForDisabled(t *testing.T) {
	_, ill := illFleet(t)
	advert := offer(ill.id)
	if n := ill.MarkAvoided(advert); n != 1 {
		t.Fatalf("%d entries are marked, want 1", n)
	}
	want := advert.Entries[0].Targets
	if now, err := DecodeAdvert(advert.Append(nil)); err != nil || !slices.Equal(now.Entries[0].Targets, want) || len(now.Entries[0].Disabled) > 0 {
		t.Errorf("this release reads %+v, %v", now, err)
	}
	var earlier Entry
	_ = formats.Each(advert.Entries[0].append(nil), func(tag uint64, v []byte) error {
		if tag == tagAvoided {
			return nil
		}
		return earlier.field(tag, v)
	})
	if len(earlier.Targets) > 0 || !slices.Equal(earlier.Disabled, want) {
		t.Errorf("an earlier release reads %+v", earlier)
	}
}
