package udp

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/ipv4"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestListen(t *testing.T) {
	alone, err := Listen(netip.MustParseAddrPort("127.0.0.1:0"), "")
	if err != nil {
		t.Fatal(err)
	}
	at := alone.LocalAddr().(*net.UDPAddr).AddrPort()
	if c, err := Listen(at, ""); err == nil {
		c.Close()
		t.Errorf("%v was opened twice", at)
	}
	alone.Close()
	group := netip.AddrPortFrom(netip.MustParseAddr("224.2.2.44"), at.Port())
	if c, err := Listen(group, "nosuch0"); err == nil || !strings.Contains(err.Error(), "nosuch0") {
		t.Errorf("unknown interface: %v, %v", c, err)
	}
	from, err := net.ListenUDP("udp4", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	lo := loopback(t)
	if err := ipv4.NewPacketConn(from).SetMulticastInterface(lo); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		c, err := Listen(group, "nosuch0", lo.Name)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := from.WriteToUDPAddrPort([]byte("hello"), group); err != nil {
			t.Fatal(err)
		}
		c.SetReadDeadline(time.Now().Add(10 * time.Second))
		if n, err := c.Read(make([]byte, 9)); n != 5 {
			t.Errorf("%d bytes heard, %v", n, err)
		}
	}
}

func loopback(t *testing.T) *net.Interface {
	t.Helper()
	all, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range all {
		if i.Flags&net.FlagLoopback != 0 {
			return &i
		}
	}
	t.Skip("no loopback interface")
	return nil
}

// A socket at [::] hears both kinds of addresses.
func TestListenAnywhere(t *testing.T) {
	c, err := Listen(netip.MustParseAddrPort("[::]:0"))
	if err != nil {
		t.Skipf("no IPv6 here: %v", err)
	}
	defer c.Close()
	port := c.LocalAddr().(*net.UDPAddr).Port
	for _, host := range []string{"127.0.0.1", "::1"} {
		sender, err := net.DialUDP("udp", nil, &net.UDPAddr{IP: net.ParseIP(host), Port: port})
		if err != nil {
			t.Skip(err)
		}
		defer sender.Close()
		if _, err := sender.Write([]byte(host)); err != nil {
			t.Fatal(err)
		}
		buf := make([]byte, 64)
		_ = c.SetReadDeadline(time.Now().Add(10 * time.Second))
		if n, _, err := c.ReadFromUDPAddrPort(buf); err != nil || string(buf[:n]) != host {
			t.Errorf("from %s: %q, %v", host, buf[:n], err)
		}
	}
}

// This test runs on every system, since each has its own way to report a datagram's destination.
func TestGroupSocketDropsUnicast(t *testing.T) {
	lo, group := loopback(t), netip.MustParseAddr("224.2.2.44")
	s := testkit.Must(Open(netip.AddrPortFrom(group, 0), lo.Name))
	defer s.Close()
	from := testkit.Must(net.ListenUDP("udp4", nil))
	defer from.Close()
	if err := ipv4.NewPacketConn(from).SetMulticastInterface(lo); err != nil {
		t.Fatal(err)
	}
	for _, to := range []netip.Addr{netip.MustParseAddr("127.0.0.1"), group} {
		testkit.Must(from.WriteToUDPAddrPort([]byte(to.String()), netip.AddrPortFrom(to, s.boundTo().Port())))
	}
	s.SetReadDeadline(time.Now().Add(10 * time.Second))
	for got := ""; got != group.String(); {
		err := s.Receive(make([]byte, 64), func(data []byte, _ Flow) { got = string(data) })
		if err != nil || got != "" && got != group.String() {
			t.Fatalf("got the datagram to %q and error %v, want the one to %s", got, err, group)
		}
	}
}
