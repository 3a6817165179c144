package portowner

import (
	"net"
	"net/netip"
	"os"
	"testing"
)

func TestBy(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	u, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	tcp, udp := l.Addr().(*net.TCPAddr).AddrPort(), u.LocalAddr().(*net.UDPAddr).AddrPort()
	for _, c := range []struct {
		network string
		addr    netip.AddrPort
		found   bool
	}{
		{"tcp", tcp, true},
		{"udp", udp, true},
		{"tcp", netip.AddrPortFrom(netip.IPv4Unspecified(), tcp.Port()), true},
		{"tcp", netip.AddrPortFrom(netip.MustParseAddr("127.0.0.2"), tcp.Port()), false},
		{"tcp", netip.AddrPortFrom(tcp.Addr(), 1), false},
	} {
		p, ok := Of(c.network, c.addr)
		if ok != c.found || ok && (p.PID != os.Getpid() || p.Name == "") {
			t.Errorf("%s %s: %v, %v; want found %v", c.network, c.addr, p, ok, c.found)
		}
	}
}
