package datagrams

import (
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/internal/util/udp"
)

func TestClientKeepsTheFirstLocalAddressThatItUses(t *testing.T) {
	s := newRig(t, 1)
	c, _ := s.connect(0, nil) // It has no local address, like a client of an earlier release.
	first := udp.Flow{Remote: c.addr, Local: netip.MustParseAddr("fd00::1")}
	if s.clients.match(first) != c {
		t.Error("the client has lost its session")
	}
	if s.clients.match(udp.Flow{Remote: c.addr}) != c {
		t.Error("a multicast datagram begins another session")
	}
	if s.clients.match(udp.Flow{Remote: c.addr, Local: first.Local.Next()}) != nil {
		t.Error("two local addresses share a session")
	}
	if got := c.Keep().Local; got != first.Local {
		t.Errorf("the snapshot has the local address %v, want %v", got, first.Local)
	}
	c.Close()
	if s.clients.count != 0 || len(s.clients.byRemote) != 0 {
		t.Errorf("left in the table: %v", s.clients)
	}
}
