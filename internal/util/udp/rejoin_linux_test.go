package udp

import (
	"net"
	"net/netip"
	"testing"
)

func TestRejoin(t *testing.T) {
	lo, group := loopback(t), netip.MustParseAddr("239.81.7.3")
	c, err := Listen(netip.AddrPortFrom(group, 0), lo.Name)
	if err != nil {
		t.Fatal(err)
	}
	s, err := NewSocket(c)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, name := range []string{lo.Name, "", lo.Name} {
		if err := s.Rejoin(new(Host), group, name); err != nil {
			t.Fatal(err)
		}
		if err := membershipOf(c, group).LeaveGroup(lo, &net.UDPAddr{IP: group.AsSlice()}); err != nil {
			t.Fatalf("no membership after a rejoin on %q: %v", name, err)
		}
	}
	if s.Rejoin(new(Host), group, "nosuch0") == nil {
		t.Error("joined on an interface that does not exist")
	}
}
