package udp

import (
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// awaitFlow returns the addresses of the next datagram that is meant for p.
func awaitFlow(t *testing.T, p *Port) (f Flow) {
	t.Helper()
	testkit.Eventually(t, "a datagram", func() bool {
		_, f, _ = p.Receive(make([]byte, 64))
		return f.Remote.IsValid()
	})
	return f
}

func TestReplyLeavesFromTheAddressThatWasAsked(t *testing.T) {
	withTwoNetworks(t, func(ip func(...string)) {
		for _, addr := range []string{"10.0.0.8/32", "10.0.0.9/32", "fd00::8/128 nodad", "fd00::9/128 nodad", "fe80::7/64 nodad", "fe80::8/64 nodad"} {
			ip("addr add " + addr + " dev eth0")
		}
		for _, tt := range []struct {
			accept, asked, want string
			isLinkLocal         bool   // The client has such an address.
			change              string // of the network, before the reply
		}{
			{accept: "0.0.0.0", asked: "10.0.0.8", want: "10.0.0.8"},
			{accept: "0.0.0.0", asked: "10.0.1.1", want: "10.0.1.1"},
			{accept: "0.0.0.0", asked: "10.0.0.255", want: "10.0.0.1"},
			{accept: "0.0.0.0", asked: "255.255.255.255", want: "10.0.0.1"},
			{accept: "0.0.0.0", asked: "10.0.0.9", want: "10.0.0.1", change: "addr del 10.0.0.9/32 dev eth0"},
			{accept: "::", asked: "10.0.0.8", want: "10.0.0.8"},
			{accept: "::", asked: "10.0.0.255", want: "10.0.0.1"},
			{accept: "::", asked: "fd00::8", want: "fd00::8"},
			{accept: "::", asked: "fe80::8%eth0", want: "fe80::8"},
			{accept: "::", asked: "fe80::8%eth0", want: "fe80::8", isLinkLocal: true},
			{accept: "fe80::8%eth0", asked: "fe80::8%eth0", want: "fe80::8", isLinkLocal: true},
			{accept: "fd00::8", asked: "fd00::8", want: "fd00::8", isLinkLocal: true},
			{accept: "::", asked: "fd00::9", want: "fd00::1", change: "addr del fd00::9/128 dev eth0"},
			{accept: "10.0.0.8", asked: "10.0.0.8", want: "10.0.0.8"},
			{accept: "239.1.1.1", asked: "239.1.1.1", want: "10.0.0.1"},
			{accept: "ff15::1", asked: "ff15::1", want: "fd00::1"},
		} {
			t.Run(tt.accept+" at "+tt.asked, func(t *testing.T) {
				server := testkit.Must(NewPort(testkit.Must(Open(netip.AddrPortFrom(netip.MustParseAddr(tt.accept), 0), ""))))
				defer server.Close()
				asked, from := netip.MustParseAddr(tt.asked), "[fd00::1]:0"
				switch {
				case asked.Is4():
					from = "10.0.0.1:0"
				case tt.isLinkLocal:
					from = "[fe80::7%eth0]:0"
				}
				client := testkit.Must(Open(netip.MustParseAddrPort(from), ""))
				defer client.Close()
				testkit.Must(client.WriteToUDPAddrPort(nil, netip.AddrPortFrom(asked, server.Addr().Port())))
				request := awaitFlow(t, server)
				if tt.change != "" {
					ip(tt.change)
				}
				for _, text := range []string{"reply", ""} {
					if err := server.Send([]byte(text), request); err != nil {
						t.Fatal(err)
					}
					got, reply := receive(t, client)
					if source := reply.Remote.Addr().WithZone(""); got != text || source.String() != tt.want {
						t.Errorf("got %q from %s, want %q from %s", got, source, text, tt.want)
					}
				}
			})
		}
	})
}

func TestPortKeepsToItsGroup(t *testing.T) {
	withTwoNetworks(t, func(ip func(...string)) {
		const text = "feed"
		group := netip.MustParseAddrPort("239.1.1.1:5000")
		p, network := testkit.Must(NewPort(testkit.Must(Open(group, "eth1")))), sharedPort{T: t}
		defer p.Close()
		ip("link del eth1")
		if err := p.Rejoin(new(Host), group.Addr(), "eth1"); err == nil {
			t.Error("no error without the interface")
		}
		(&feed{ip: ip}).create("eth1", "")
		ip("addr add 10.0.1.1/24 dev eth1")
		if err := p.Rejoin(new(Host), group.Addr(), "eth1"); err != nil {
			t.Fatal(err)
		}
		network.send(netip.MustParseAddrPort("10.0.1.1:5000"), "eth1", "a unicast datagram")
		network.send(group, "eth1", text)
		testkit.Eventually(t, "the group's datagram", func() bool {
			n, f, _ := p.Receive(make([]byte, 64))
			if f.Remote.IsValid() && n != len(text) {
				t.Errorf("got a datagram of %d bytes", n)
			}
			return f.Remote.IsValid()
		})
	})
}
