package udp

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// withTwoNetworks runs body on a host with eth0 and eth1, whose routes to all groups lead through eth0.
func withTwoNetworks(t *testing.T, body func(ip func(...string))) {
	t.Helper()
	testkit.WithInterfaces(t, func(ip func(...string)) {
		if !hasIPv6() {
			t.Skip("needs IPv6")
		}
		for i, name := range []string{"eth0", "eth1"} {
			(&feed{ip: ip}).create(name, "")
			ip(fmt.Sprintf("addr add 10.0.%d.1/24 dev %s", i, name), fmt.Sprintf("addr add fd00:%d::1/64 dev %s nodad", i, name))
			ip(fmt.Sprintf("route add multicast ff15::/16 dev %s table local metric %d", name, i+1))
		}
		ip("route add 224.0.0.0/4 dev eth0")
		body(ip)
	})
}

// A sharedPort is a port on which two groups arrive.
type sharedPort struct {
	*testing.T
	own, other netip.AddrPort
}

func (p sharedPort) open(group netip.AddrPort, name string) *Socket {
	s := testkit.Must(Open(group, name))
	p.Cleanup(func() { s.Close() })
	return s
}

// joinPlainly opens a socket as another program does.
func (p sharedPort) joinPlainly(group netip.AddrPort, name string) *net.UDPConn {
	c := testkit.Must(Listen(group, name))
	p.Cleanup(func() { c.Close() })
	return c
}

// inherit returns the socket that a new process makes of c.
func inherit(c *net.UDPConn) (s *Socket, err error) {
	testkit.Must(c.SyscallConn()).Control(func(fd uintptr) { s, err = Inherit(testkit.Must(unix.Dup(int(fd)))) })
	return s, err
}

func (p sharedPort) send(to netip.AddrPort, name, text string) {
	on, addr := testkit.Must(net.InterfaceByName(name)), net.UDPAddrFromAddrPort(to)
	c := testkit.Must(net.ListenUDP("udp", nil))
	defer c.Close()
	control := (&ipv6.ControlMessage{IfIndex: on.Index}).Marshal()
	if to.Addr().Is4() {
		control = (&ipv4.ControlMessage{IfIndex: on.Index}).Marshal()
	}
	if _, _, err := c.WriteMsgUDP([]byte(text), control, addr); err != nil {
		p.Fatal(err)
	}
}

// want requires the next datagrams of s to be these, in any order.
func (p sharedPort) want(s *Socket, want ...string) {
	p.Helper()
	for len(want) > 0 {
		got, _ := receive(p.T, s)
		at := slices.Index(want, got)
		if at < 0 {
			p.Fatalf("got %q, want one of %q", got, want)
		}
		want = slices.Delete(want, at, at+1)
	}
}

func receive(t *testing.T, s *Socket) (text string, flow Flow) {
	t.Helper()
	s.SetReadDeadline(time.Now().Add(10 * time.Second))
	for !flow.Remote.IsValid() {
		if err := s.Receive(make([]byte, 64), func(data []byte, f Flow) { text, flow = string(data), f }); err != nil {
			t.Fatal(err)
		}
	}
	return text, flow
}

// In each scenario, the datagram that must not arrive is sent first.
var scopeScenarios = map[string]func(sharedPort){
	"another program's group, on another port": func(p sharedPort) {
		s := p.open(p.own, "")
		p.joinPlainly(netip.AddrPortFrom(p.other.Addr(), 0), "eth0")
		p.send(p.other, "eth0", "other")
		p.send(p.own, "eth0", "own")
		p.want(s, "own")
	},
	"one group on two named interfaces": func(p sharedPort) {
		first, second := p.open(p.own, "eth0"), p.open(p.own, "eth1")
		p.send(p.own, "eth1", "second")
		p.send(p.own, "eth0", "first")
		p.send(p.own, "eth1", "second")
		p.want(first, "first")
		p.want(second, "second", "second")
	},
	"one group on a named and an unnamed interface, after an upgrade": func(p sharedPort) {
		old := p.open(p.own, "")
		p.open(p.own, "eth1")
		s := testkit.Must(inherit(old.UDPConn))
		defer s.Close()
		s.Restore(old.Snapshot(), p.own.Addr(), "")
		p.send(p.own, "eth1", "other")
		p.send(p.own, "eth0", "own")
		p.want(s, "own")
	},
	"two services with the same feed": func(p sharedPort) {
		first, second := p.open(p.own, ""), p.open(p.own, "eth0")
		p.send(p.own, "eth0", "own")
		p.want(first, "own")
		p.want(second, "own")
	},
	"the group arrives where only another program has joined it": func(p sharedPort) {
		s := p.open(p.own, "")
		p.joinPlainly(p.own, "eth1")
		p.send(p.own, "eth1", "own")
		p.want(s, "own")
	},
	"a wildcard relies on another program's membership": func(p sharedPort) {
		wildcard := netip.IPv6Unspecified()
		if p.own.Addr().Is4() {
			wildcard = netip.IPv4Unspecified()
		}
		s := p.open(netip.AddrPortFrom(wildcard, p.own.Port()), "")
		p.joinPlainly(netip.AddrPortFrom(p.own.Addr(), 0), "eth0")
		p.send(p.own, "eth0", "own")
		p.want(s, "own")
	},
	"unicast and broadcast to a group's port": func(p sharedPort) {
		s := p.open(p.own, "eth1")
		hosts := []string{"fd00::1", "ff02::1"}
		if p.own.Addr().Is4() {
			hosts = []string{"10.0.0.1", "10.0.0.255", "255.255.255.255", "224.0.0.1"}
		}
		for _, host := range hosts {
			p.send(netip.AddrPortFrom(netip.MustParseAddr(host), p.own.Port()), "eth0", host)
		}
		p.send(p.own, "eth1", "own")
		p.want(s, "own")
	},
	"queued in the socket of an earlier release": func(p sharedPort) {
		old := p.joinPlainly(p.own, "eth0")
		p.open(p.other, "")
		p.send(p.other, "eth0", "other")
		p.send(p.own, "eth0", "own")
		s := testkit.Must(inherit(old))
		defer s.Close()
		s.Restore(KeptMembership{}, p.own.Addr(), "eth0")
		p.want(s, "own")
	},
}

func TestSocketReceivesOnlyItsOwnFeed(t *testing.T) {
	withTwoNetworks(t, func(func(...string)) {
		port := uint16(5000)
		for name, scenario := range scopeScenarios {
			for _, own := range []netip.Addr{netip.MustParseAddr("239.1.1.1"), netip.MustParseAddr("ff15::1")} {
				port++
				t.Run(name+"/"+own.String(), func(t *testing.T) {
					scenario(sharedPort{t, netip.AddrPortFrom(own, port), netip.AddrPortFrom(own.Next(), port)})
				})
			}
		}
	})
}
