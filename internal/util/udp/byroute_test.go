package udp

import (
	"net"
	"net/netip"
	"testing"
)

// Without the name of an interface, a socket joins where the routes lead. ".ci/test kqueue" repeats this with the refusals
// of macOS and FreeBSD.
func TestJoinByRoute(t *testing.T) {
	for _, text := range []string{"239.255.42.99:0", "[ff15::4299]:0"} {
		t.Run(text, func(t *testing.T) {
			group := netip.MustParseAddrPort(text)
			probe, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(group.Addr(), 9))) // sends nothing
			if err != nil {
				t.Skipf("this machine has no route for the group: %v", err)
			}
			probe.Close()
			s, err := Open(group, "")
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			first := s.joinedOn.Index
			if err := s.joinByRoute(group.Addr()); err != nil || first == 0 || s.joinedOn.Index != first {
				t.Errorf("joined on interface %d, and again on %d: %v", first, s.joinedOn.Index, err)
			}
		})
	}
}

// An interface that refuses every join, as stf0 and pflog0 do, is not taken for the one on which the socket is a member.
// Only ".ci/test kqueue" tries that join, because Linux can be asked for the memberships of a socket.
func TestRefusedJoinIsNoMembership(t *testing.T) {
	lo, group := loopback(t), netip.MustParseAddrPort("239.255.42.99:0")
	s, err := Open(group, lo.Name)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.joinedOn = net.Interface{}
	host := &Host{interfaces: []net.Interface{{Index: 1 << 20, Name: "stf0"}, *lo}, groups: make(map[int][]net.Addr)}
	if err := s.findMembership(host, group.Addr()); err != nil || s.joinedOn.Name != lo.Name {
		t.Errorf("found the membership on %q, want %q: %v", s.joinedOn.Name, lo.Name, err)
	}
}
