package balance

import (
	"net/netip"
	"testing"
	"time"
)

// shareOfLast plays a fleet of three under LeastConnections for each way in which clients enter, and passes on how many times
// its even share the last member gets.
func shareOfLast(t *testing.T, setUp func(f *fleet, last *fleetMember), isOK func(share float64) bool) {
	t.Helper()
	for _, c := range []struct {
		follows bool
		entries int
	}{{true, 3}, {false, 3}, {false, 1}} {
		f := newFleet(1, 3)
		f.policy, f.stay, f.follows, f.entries = LeastConnections, 2*time.Minute, c.follows, c.entries
		setUp(f, f.members[2])
		f.run(50*time.Second, 20)
		if n := f.count(30*time.Second, 20); !isOK(3 * float64(n.atLast) / float64(n.attempts)) {
			t.Errorf("%+v: the last member gets %d of %d clients", c, n.atLast, n.attempts)
		}
	}
}

func TestLeakyMemberGetsOnlyItsTurn(t *testing.T) {
	for name, fallIll := range map[string]func(*fleet, *fleetMember){
		"fails after 6 s":   func(_ *fleet, m *fleetMember) { m.failsAfter = 6 * time.Second },
		"fails after 15 s":  func(_ *fleet, m *fleetMember) { m.failsAfter = 15 * time.Second },
		"serves a quarter":  func(_ *fleet, m *fleetMember) { m.failsAfter, m.spares = step, 0.25 },
		"requests get lost": func(f *fleet, m *fleetMember) { f.isPlain, m.isFirewalled = true, true },
	} {
		t.Run(name, func(t *testing.T) {
			shareOfLast(t, fallIll, func(share float64) bool { return 0.7 < share && share < 1.2 })
		})
	}
}

func TestEmptyHealthyMemberIsPreferred(t *testing.T) {
	for name, setUp := range map[string]func(*fleet, *fleetMember){
		"long sessions":         func(*fleet, *fleetMember) {},
		"mostly short sessions": func(f *fleet, _ *fleetMember) { f.stay, f.longShare = time.Second, 0.05 },
		"bad clients":           func(f *fleet, _ *fleetMember) { f.badShare = 0.2 },
		"an earlier release":    func(_ *fleet, m *fleetMember) { m.isSilent = true },
	} {
		t.Run(name, func(t *testing.T) {
			shareOfLast(t, func(f *fleet, last *fleetMember) {
				f.members[0].conns, f.members[1].conns = 4000, 4000
				setUp(f, last)
			}, func(share float64) bool { return share > 1.7 })
		})
	}
}

func TestLossesWithoutAWitnessEndThePreference(t *testing.T) {
	for othersLost, want := range map[float64]bool{0: true, 1: false} {
		favored, idle := new(record), new(record)
		favored.estimate.Recent, favored.estimate.Lost = 200, 25
		idle.estimate.Recent, idle.estimate.Lost = 6, othersLost
		favored.isReported.Store(true)
		idle.isReported.Store(true)
		markLeaks([]*record{favored, idle})
		if v := &favored.turnover; v.mayBeLeaky.Load() != want || v.isLeaky.Load() {
			t.Errorf("the other has lost %v: may be leaky %v, is leaky %v", othersLost, v.mayBeLeaky.Load(), v.isLeaky.Load())
		}
	}
}

func TestLeakyMemberIsNoReasonToRebalance(t *testing.T) {
	f := newFleet(1, 3)
	f.stay, f.members[2].failsAfter = time.Hour, 6*time.Second
	f.run(time.Minute, 50)
	if d := f.members[0]; d.Surplus() > 0 || len(d.Peers()) != 2 {
		t.Errorf("the surplus is %d, beside %+v", d.Surplus(), d.Peers())
	}
}

func TestAffinityToALeakyMember(t *testing.T) {
	lost, other := netip.MustParseAddr("203.0.113.7"), netip.MustParseAddr("192.0.2.1")
	for _, c := range []struct {
		name                  string
		second                func(f *fleet, last *fleetMember)
		bindsLost, bindsOther bool
	}{
		{"it loses all clients", func(f *fleet, last *fleetMember) {
			last.failsAfter = 6 * time.Second
			f.run(time.Second, 10)
		}, false, false},
		{"it loses its only client", func(f *fleet, _ *fleetMember) {
			f.serve(f.members[0], f.newClient())
			f.serve(f.members[1], f.newClient())
			f.run(time.Second, 0)
		}, false, true},
		{"an outsider may share its address", func(f *fleet, _ *fleetMember) { f.run(time.Second, 10) }, true, true},
		{"it has four times the others' clients and losses", func(f *fleet, last *fleetMember) {
			for _, m := range []*fleetMember{f.members[0], f.members[1], last, last, last, last} {
				c := f.newClient()
				c.isBad = f.steps%60 == 0
				f.serve(m, c)
			}
			f.serve(last, fleetClient{lost, true})
			f.run(time.Second, 0)
		}, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFleet(1, 3)
			d, last := f.members[0].Directory, f.members[2]
			d.Bind(echo, vectorAffinity(t))
			for range 50 {
				f.serve(last, fleetClient{lost, true})
				c.second(f, last)
			}
			binds := func(a netip.Addr) bool {
				return spread(t, d, &Query{Balancer: echo, Client: a, Cookie: wishFor(last.id)}, 30)[last.id] == 30
			}
			if binds(lost) != c.bindsLost || binds(other) != c.bindsOther {
				t.Errorf("the cookie binds a client that it has lost: %t; and another: %t", binds(lost), binds(other))
			}
		})
	}
}
