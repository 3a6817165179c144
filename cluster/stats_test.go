//go:build !race

package cluster

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/memnet"
)

// of gives what the i-th member knows of another one.
func (s *sim) other(by, of int) (o Other) {
	for _, o := range s.nodes[memName(by)].Others() {
		if o.ID == idOf(memName(of)) {
			return o
		}
	}
	return o
}

func (s *sim) stats(i int) Stats { return s.nodes[memName(i)].Stats() }

// What members know of each other follows what happens to them.
func TestOthers(t *testing.T) {
	simulate(t, 21, func(s *sim) {
		s.startAll(3)
		s.within(5*time.Second, "round trips", func() bool { return s.other(1, 2).RTT > 0 && s.other(1, 3).RTT > 0 })
		o := s.other(1, 2)
		if !o.Online || !o.Linked || o.NoUDP || o.Skew.Abs() > memnet.DefaultDelay || o.RTT > 3*memnet.DefaultDelay || o.Since.IsZero() {
			t.Errorf("a healthy member is seen as %+v", o)
		}
		if counts, sum := o.Probes.Read(); sum <= 0 || len(counts) == 0 {
			t.Errorf("probes: %v, %v", counts, sum)
		}

		s.net.BlockUDP(true)
		s.within(time.Minute, "UDP blocked", func() bool { return s.other(1, 2).NoUDP && s.other(2, 1).NoUDP })
		s.net.BlockUDP(false)
		s.within(5*time.Second, "UDP works again", func() bool { return !s.other(1, 2).NoUDP })

		_ = s.nodes[memName(2)].Leave(context.Background())
		s.kill(memName(2))
		s.kill(memName(3))
		s.within(5*time.Second, "one left, one failed", func() bool {
			a, b := s.other(1, 2), s.other(1, 3)
			return !a.Online && a.Left && !b.Online && !b.Left && !b.Linked
		})
		n := s.nodes[memName(1)]
		if err := n.Forget(idOf(memName(3))); err != nil {
			t.Error(err)
		}
		if list := n.Others(); len(list) != 1 || list[0].ID != idOf(memName(2)) {
			t.Errorf("after one was forgotten: %+v", list)
		}
		for _, id := range []string{"", "tcp://10.9.9.9:1", n.Self().ID, idOf(memName(3))} {
			if n.Forget(id) == nil {
				t.Errorf("%q was forgotten", id)
			}
		}
		s.start(3, func(o *Options) { o.now = time.Now() })
		s.within(5*time.Second, "the forgotten one is back", func() bool { return s.other(1, 3).Online })
		if n.Forget(idOf(memName(3))) == nil {
			t.Error("a living member was forgotten")
		}
		n.reg.expire(time.Now().Add(25 * time.Hour))
		if list := n.Others(); len(list) != 1 {
			t.Errorf("a day later: %+v", list)
		}
	})
}

// Each figure moves when what it counts happens.
func TestStats(t *testing.T) {
	simulate(t, 22, func(s *sim) {
		s.startAll(4)
		before := s.stats(1)
		if before.Events["join"] != 3 || before.Live != 4 || before.Keys != 1 {
			t.Errorf("formed: %+v", before)
		}
		if n := s.stats(2).Joins[[2]string{"seed", "ok"}]; n == 0 {
			t.Errorf("joins: %v", s.stats(2).Joins)
		}

		s.nodes[memName(2)].Advertise([]byte("news"))
		s.within(time.Second, "news", s.whole)
		after := s.stats(1)
		if n := after.Updates[[2]string{"direct", "applied"}]; n <= before.Updates[[2]string{"direct", "applied"}] {
			t.Errorf("updates: %v", after.Updates)
		}
		counts, sum := after.Convergence.Read()
		if slices.Max(counts) == 0 || sum > 1 {
			t.Errorf("convergence: %v, %v", counts, sum)
		}
		time.Sleep(30 * time.Second)
		if n := s.stats(1).Updates[[2]string{"pushpull", "stale"}]; n == 0 {
			t.Errorf("updates: %v", s.stats(1).Updates)
		}

		// Gossip tells of what the direct way does not bring.
		a, b := memName(2), memName(3)
		s.net.SetCut(func(from, to string) bool { return from == a && to == b || from == b && to == a })
		s.nodes[a].Advertise(make([]byte, 100<<10)) // has no room in a periodic push/pull
		s.within(5*time.Second, "lag", func() bool { return s.other(3, 2).Lag > 0 })
		s.within(time.Minute, "repaired", func() bool { return s.other(3, 2).Lag == 0 && s.sees(b, a) })
		if n := s.stats(3).Updates[[2]string{"meta", "applied"}]; n == 0 {
			t.Errorf("updates: %v", s.stats(3).Updates)
		}
		if s.stats(2).Queue == 0 {
			t.Error("nothing waits for a member that cannot be reached")
		}
		s.net.Heal()
		s.within(5*time.Second, "whole", func() bool { return s.whole() && s.stats(2).Queue == 0 })

		// A member that was away for a moment has to prove that it lives.
		// memberlist probes in a random order that the seed does not fix, so one short absence can go unnoticed.
		for absences := 0; s.stats(4).Refuted == 0; absences++ {
			if absences == 5 {
				t.Fatalf("nothing was refuted after %d absences\n%s", absences, s.dump())
			}
			s.net.Split(memName(4))
			time.Sleep(1200 * time.Millisecond)
			s.net.Heal()
			time.Sleep(3 * time.Second)
			s.within(10*time.Second, "whole", s.whole)
		}

		old := s.stats(1).Events
		s.kill(memName(3))
		s.start(3, func(o *Options) { o.now = time.Now() })
		s.within(5*time.Second, "restarted", s.whole)
		_ = s.nodes[memName(2)].Leave(context.Background())
		s.kill(memName(2))
		s.kill(memName(4))
		s.within(10*time.Second, "gone", s.whole)
		st := s.stats(1)
		for _, what := range []string{"restart", "leave", "fail", "update"} {
			if st.Events[what] <= old[what] {
				t.Errorf("event %s: %d, before %d", what, st.Events[what], old[what])
			}
		}
		if st.Tombstones != 2 || st.Live != 2 {
			t.Errorf("%d live, %d hidden, %d tombstones", st.Live, st.Hidden, st.Tombstones)
		}
		s.within(10*time.Second, "tries to find the failed one", func() bool { return s.stats(1).Joins[[2]string{"rejoin", "refused"}] > 0 })
		for name, x := range map[string]Traffic{"udp in": st.UDPIn, "udp out": st.UDPOut, "tcp in": st.TCPIn, "tcp out": st.TCPOut} {
			if x.Messages == 0 || x.Bytes <= x.Messages {
				t.Errorf("%s: %+v", name, x)
			}
		}
	})
}

// An address where nobody answers is reported once, and only when it stays silent.
func TestNotJoined(t *testing.T) {
	simulate(t, 23, func(s *sim) {
		n := s.start(1, func(o *Options) { o.Seeds = []string{memName(2), memName(3)} })
		s.start(2)
		time.Sleep(5 * time.Minute)
		if a, b := n.count(NotJoined, memName(2)), n.count(NotJoined, memName(3)); a != 0 || b != 1 {
			t.Errorf("reported %d times of the member that is there, %d of the other, want 0 and 1", a, b)
		}
		if s.stats(1).Joins[[2]string{"seed", "refused"}] == 0 {
			t.Errorf("joins: %v", s.stats(1).Joins)
		}
	})
}

func TestClockSkew(t *testing.T) {
	r, now := testRegistry(), time.Now()
	r.alive(metaOf(2, 5, 1))
	clock := encode(nil, uint64(now.Add(time.Minute).UnixMicro()))
	r.pinged(peerName, 20*time.Millisecond, clock, now.Add(10*time.Millisecond))
	r.pinged(peerName, 20*time.Millisecond, nil, now.Add(20*time.Millisecond)) // of an earlier release
	if o := r.others(now, time.Hour)[0]; (o.Skew - time.Minute).Abs() > time.Millisecond {
		t.Errorf("skew %v, want a minute", o.Skew)
	}
}
