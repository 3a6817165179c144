//go:build !race

package backenddrain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/clustertest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

type fleet struct {
	*clustertest.Cluster
	rigs map[int]*rig
}

func inCluster(t *testing.T, seed uint64, size int, test func(*fleet)) {
	clustertest.Run(t, seed, func(c *clustertest.Cluster) {
		f := &fleet{c, make(map[int]*rig)}
		c.BeforeJoin = func(m *clustertest.Member) {
			f.rigs[m.Number] = newRig(c.T, m.Tasks)
			m.Heard = f.rigs[m.Number].HandleEvent
		}
		c.AfterJoin = func(m *clustertest.Member) {
			f.rigs[m.Number].Join(m.Joined)
			f.rigs[m.Number].Start()
		}
		c.StartAll(size)
		test(f)
	})
}

func (f *fleet) agreeOn(drained string) {
	f.T.Helper()
	f.Within(time.Minute, "all have drained "+drained, func() bool {
		return !slices.ContainsFunc(f.Running(), func(m *clustertest.Member) bool { return f.rigs[m.Number].drained() != drained })
	})
}

func TestDrainOutlivesAllMembers(t *testing.T) {
	inCluster(t, 1, 3, func(f *fleet) {
		f.rigs[1].ShareDrain(replica(1), "", time.Hour)
		f.agreeOn("1/1")
		for i := 1; i <= 6; i++ {
			f.Stop(i)
			f.Start(i + 3)
			f.rigs[i+3].want("1/1") // before it would listen
			f.Within(time.Minute, "the cluster converges", f.Converged)
		}
		f.Crash(9)
		f.Start(9)
		f.rigs[9].want("1/1")
	})
}

func TestDeadSeedsDoNotHideTheDrains(t *testing.T) {
	inCluster(t, 1, 1, func(f *fleet) {
		f.rigs[1].ShareDrain(replica(1), "", 0)
		for i := 16; i < 20; i++ { // all lower numbers are its seeds
			f.Start(i)
			f.rigs[i].want("1/1")
			f.Stop(i)
		}
	})
}

func TestUndrainWinsOverAnOlderDrain(t *testing.T) {
	inCluster(t, 2, 3, func(f *fleet) {
		fast := f.rigs[3] // its clock is an hour ahead
		fast.mu.Lock()
		fast.share(order{subject: subject{URI: replica(1)}, Version: time.Now().Add(time.Hour).UnixNano()})
		fast.mu.Unlock()
		f.agreeOn("1/1")
		f.Partition(3)
		f.rigs[1].ShareUndrain(replica(1), "")
		fast.ShareDrain(replica(2), "chat", 0)
		pass(time.Minute)
		fast.want("1/12")
		f.Crash(1)
		f.Heal()
		f.agreeOn("/2")
	})
}

func TestOrdersForOneMemberStayThere(t *testing.T) {
	inCluster(t, 3, 2, func(f *fleet) {
		f.rigs[1].ShareDrain(replica(1), "", 0)
		f.agreeOn("1/1")
		f.Partition(2)
		f.rigs[2].undrainHere(replica(1), "")
		f.rigs[2].drainHere(replica(2), "")
		pass(time.Minute)
		f.Heal()
		f.StartAll(3)
		pass(5 * time.Second)
		f.rigs[1].want("1/1")
		f.rigs[2].want("2/2")
		f.rigs[3].want("1/1")
	})
}

func TestSharedDrainLapsesWhenNoMemberHasTheAddress(t *testing.T) {
	inCluster(t, 4, 2, func(f *fleet) {
		f.rigs[1].ShareDrain(replica(1), "", 0)
		f.agreeOn("1/1")
		for i := 1; i <= 2; i++ {
			f.rigs[2].want("1/1") // its DNS answer is older
			f.rigs[i].resolveTo(2)
			f.rigs[i].stopped.Store(1)
			pass(10 * time.Second)
		}
		f.Start(3)
		f.rigs[3].want("/")
	})
}

// The latest order for each replica must win, unless all members that knew it have ended.
func TestDrainsConvergeAfterPartitionsAndCrashes(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(5) {
		inCluster(t, seed, 4, func(f *fleet) {
			var given []order
			f.Chaos(25, func() {
				running, s := f.Running(), subject{URI: replica(1 + f.Rand.IntN(4))}
				number, o := running[f.Rand.IntN(len(running))].Number, order{subject: s, Version: time.Now().UnixNano()}
				if f.Rand.IntN(2) == 0 {
					f.rigs[number].ShareDrain(s.URI, "", 0)
				} else {
					f.rigs[number].ShareUndrain(s.URI, "")
					o = o.ended()
				}
				f.Notef("member %d: %+v", number, o)
				given = append(given, o)
			})
			pass(15 * time.Second)
			surviving := orders{}
			for _, r := range f.rigs {
				r.mu.Lock()
				for _, o := range r.shared {
					surviving.merge(o)
				}
				r.mu.Unlock()
			}
			want := ""
			for n := 1; n <= 4; n++ {
				o, known := surviving[subject{URI: replica(n)}]
				if known && !slices.Contains(given, o) {
					f.T.Errorf("nobody gave the order %+v", o)
				}
				if o.isDrain() {
					want += fmt.Sprint(n)
				}
			}
			if last := given[len(given)-1]; surviving[last.subject] != last {
				f.T.Errorf("the last order is lost: %+v", last)
			}
			f.agreeOn(want + "/" + want)
		})
	}
}
