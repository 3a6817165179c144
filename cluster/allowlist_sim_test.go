//go:build !race

package cluster

import (
	"math"
	"net/netip"
	"testing"
	"time"
)

func open(change func(*Options)) func(*Options) {
	return func(o *Options) {
		o.Keys = nil
		change(o)
	}
}

// A member that one knows is no member to the others, who report it.
func TestNobodyIsIntroduced(t *testing.T) {
	simulate(t, 31, func(s *sim) {
		s.start(1, open(named(memName(1), memName(2), memName(3))))
		s.start(2, open(named(memName(1), memName(3))))
		s.start(3, open(named(memName(1), memName(2), memName(4))))
		s.start(4, open(named(memName(1), memName(2), memName(3))))
		knows := func(by int, others ...int) bool {
			for _, o := range others {
				if !s.sees(memName(by), memName(o)) {
					return false
				}
			}
			return len(s.nodes[memName(by)].Members()) == len(others)+1
		}
		s.within(5*time.Second, "those who name each other are members", func() bool { return knows(1, 2, 3) && knows(2, 1, 3) && knows(3, 1, 2, 4) })
		// Members 1 and 2 learn of 4 only in a push/pull with 3, and memberlist picks the partner of each at random.
		reports := func(by int) int { return s.nodes[memName(by)].count(Unnamed, memName(4)) }
		time.Sleep(2 * time.Minute)
		elapsed := 2*time.Minute + s.within(10*time.Minute, "the report is repeated", func() bool { return reports(1) >= 2 && reports(2) >= 2 })
		if !knows(1, 2, 3) || !knows(2, 1, 3) || !knows(3, 1, 2, 4) {
			t.Errorf("later:\n%s", s.dump())
		}
		for _, by := range []int{1, 2} {
			if n := reports(by); n > 2+int(elapsed/time.Minute) {
				t.Errorf("member %d reported the one that it does not name %d times in %v", by, n, elapsed)
			}
			if n := s.nodes[memName(by)].count(Gone, memName(3)); n > 0 {
				t.Errorf("member %d lost another one %d times", by, n)
			}
		}
		s.orderly()
	})
}

// Packets under a member's address say nothing about any member.
func TestForgedPackets(t *testing.T) {
	simulate(t, 32, func(s *sim) {
		all := named(memName(1), memName(2), memName(3))
		for i := 1; i <= 3; i++ {
			s.start(i, open(all))
		}
		s.within(5*time.Second, "formed, links up", func() bool { return s.whole() && s.linked(LinkUp) })
		victim := memName(2)
		addr := netip.MustParseAddrPort(victim)
		other := metaOf(99, math.MaxUint32, 1)
		const most = uint32(math.MaxUint32)
		forged := [][]byte{
			gossip(3, "Incarnation", most, "Node", victim, "From", memName(3)),
			gossip(5, "Incarnation", most, "Node", victim, "From", memName(3)),
			gossip(5, "Incarnation", most, "Node", victim, "From", victim),
			gossip(4, "Incarnation", most, "Node", victim, "Addr", addr.Addr().AsSlice(), "Port", uint32(addr.Port()), "Meta", other.encode(), "Vsn", []byte{1, 5, 5, 1, 1, 1}),
			append([]byte{kindMessage}, appendRecord(nil, newRecord(victim, 99, stamp{1 << 40, 1}, stateUp, []byte("forged")))...),
		}
		for range 50 {
			for _, from := range []string{memName(2), memName(3), memName(9)} {
				for _, m := range forged {
					s.net.Inject(from, memName(1), append([]byte("\xf4\x07"+label("sim")), m...))
				}
			}
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		if !s.whole() {
			t.Errorf("later:\n%s", s.dump())
		}
		for _, n := range s.nodes {
			for _, k := range []Kind{Gone, Conflict, LinkDown} {
				if c := n.count(k, victim); c > 0 {
					t.Errorf("%s: %d events of kind %d about the member that was spoken for", n.Self().ID, c, k)
				}
			}
		}
		s.orderly()
	})
}
