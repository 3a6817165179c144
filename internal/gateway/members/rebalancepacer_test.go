package members

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// A fleet runs a pacer for each member. The last member is a newcomer, and a released client reconnects within the tick.
type fleet struct {
	members  []MemberLoad
	pacers   []RebalancePacer
	released []int // by each member in the last tick
	moves    int
	rand     *rand.Rand
	choose   func(f *fleet) int // where a client reconnects
	illness  func(newcomer *MemberLoad) (closed int)
}

const fleetRate = 50

func newFleet(size, each int, seed uint64, choose func(*fleet) int) *fleet {
	f := &fleet{released: make([]int, size), rand: rand.New(rand.NewPCG(seed, 0)), choose: choose}
	for i := range size {
		f.members = append(f.members, MemberLoad{ID: strconv.Itoa(i), Clients: each})
		f.pacers = append(f.pacers, RebalancePacer{Self: strconv.Itoa(i)})
	}
	f.newcomer().Clients = 0
	return f
}

func (f *fleet) newcomer() *MemberLoad { return &f.members[len(f.members)-1] }

func byChance(f *fleet) int { return f.rand.IntN(len(f.members)) }

func lighterOfTwo(f *fleet) int {
	pair := f.rand.Perm(len(f.members))[:2]
	return slices.MinFunc(pair, func(a, b int) int { return f.members[a].Clients - f.members[b].Clients })
}

// surplus follows balance.Directory.Surplus.
func (f *fleet) surplus(m MemberLoad) int {
	n, sum := len(f.members), total(f.members)
	if 8*n*m.Clients <= 9*sum {
		return 0
	}
	return m.Clients - divideUp(sum, n)
}

// tick reports whether any member has a surplus. Without isPaced, members release as fast as the rate allows.
func (f *fleet) tick(isPaced bool) (isUneven bool) {
	for i, m := range f.members {
		limit := f.surplus(m)
		isUneven = isUneven || limit > 0
		if isPaced {
			limit = f.pacers[i].Step(f.members, limit, f.released[i])
		}
		f.released[i] = min(limit, fleetRate)
	}
	if f.illness != nil {
		for range f.illness(f.newcomer()) {
			f.members[f.rand.IntN(len(f.members)-1)].Clients++
		}
	}
	for i, n := range f.released {
		for range n {
			f.members[f.choose(f)].Clients++
			f.members[i].Clients--
			f.moves++
		}
	}
	return isUneven
}

func (f *fleet) ticksUntilEven(isPaced bool) (ticks int) {
	for f.tick(isPaced) && ticks < 1000 {
		ticks++
	}
	return ticks
}

// closesAll is a member whose clients appear in one count, and are gone in the next.
func closesAll(m *MemberLoad) (closed int) {
	closed, m.Clients = m.Clients, 0
	return closed
}

func TestHealthyNewcomerIsFilledAboutAsFast(t *testing.T) {
	for name, choose := range map[string]func(*fleet) int{"by load": lighterOfTwo, "by chance": byChance} {
		for _, c := range []struct{ size, each int }{{2, 20}, {3, 30}, {3, 3000}, {5, 100}, {8, 1000}} {
			const runs = 20
			paced, unpaced := 0, 0
			for seed := range uint64(runs) {
				paced += newFleet(c.size, c.each, seed, choose).ticksUntilEven(true)
				unpaced += newFleet(c.size, c.each, seed, choose).ticksUntilEven(false)
			}
			t.Logf("%s, %d members of %d: %.1f s, and %.1f s without a pacer", name, c.size, c.each, float64(paced)/runs, float64(unpaced)/runs)
			delay := 4
			if name == "by chance" { // with two members, a quarter of the trials miss the newcomer
				delay += trialTicks
			}
			if paced > unpaced*5/4+delay*runs {
				t.Error("that is too slow")
			}
		}
	}
}

func TestPacerGivesUpAndTriesAgain(t *testing.T) {
	holdsAll := func(m *MemberLoad) int { // its clients wait for a backend
		if m.IsUnproven = true; m.Clients > 2 {
			m.IsFailing = true
			return closesAll(m)
		}
		return 0
	}
	for name, illness := range map[string]func(*MemberLoad) int{"closes": closesAll, "holds": holdsAll} {
		for seed := range uint64(*seeds) {
			f := newFleet(3, 30, seed, lighterOfTwo)
			f.illness = illness
			for _, limit := range []struct{ ticks, moves int }{{5, 4}, {55, 12}, {600, 100}} {
				f.moves = 0
				for range limit.ticks {
					f.tick(true)
				}
				if f.moves > limit.moves {
					t.Errorf("%s, seed %d: %d moves in %d s, want at most %d", name, seed, f.moves, limit.ticks, limit.moves)
				}
			}
			f.illness, f.newcomer().IsUnproven, f.newcomer().IsFailing = nil, false, false
			if ticks := f.ticksUntilEven(true); ticks > 60 {
				t.Errorf("%s, seed %d: even %d s after the recovery", name, seed, ticks)
			}
		}
	}
}

func TestJoinEndsBackoff(t *testing.T) {
	p := RebalancePacer{Self: "a"}
	members := []MemberLoad{{ID: "a", Clients: 100}, {ID: "ill"}}
	released := 0
	for range 30 {
		released = p.Step(members, 50, released)
	}
	if got := p.Step(append(members, MemberLoad{ID: "new"}), 64, released); got != 8 {
		t.Errorf("%d may be released after a join, want 8", got)
	}
}

func TestFailingMemberGetsOneTrialClientAtATime(t *testing.T) {
	p := RebalancePacer{Self: "a"}
	released, got := 0, map[int]int{}
	for tick := range 60 {
		released = p.Step([]MemberLoad{{ID: "a", Clients: 100}, {ID: "b", IsUnproven: true, IsFailing: true}}, 50, released)
		if released > 0 {
			got[tick] = released
		}
	}
	if want := map[int]int{18: 1, 42: 1}; !maps.Equal(got, want) {
		t.Errorf("clients released by tick: %v, want %v", got, want)
	}
}
