//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net"
	"net/netip"
	"testing"
)

func TestSocketNames(t *testing.T) {
	for name, ip := range map[string]netip.Addr{"IPv4": netip.MustParseAddr("127.0.0.1"), "IPv6": netip.IPv6Loopback(), "with a zone": linkLocalAddr()} {
		t.Run(name, func(t *testing.T) {
			if !ip.IsValid() {
				t.Skip("this host has no link-local IPv6 address")
			}
			own, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 0)))
			if err != nil {
				t.Skipf("cannot listen on %v: %v", ip, err)
			}
			defer own.Close()
			to := netip.AddrPortFrom(ip, own.LocalAddr().(*net.UDPAddr).AddrPort().Port())
			c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			from := netip.AddrPortFrom(ip, c.LocalAddr().(*net.UDPAddr).AddrPort().Port())
			raw, _ := c.SyscallConn()
			_ = raw.Control(func(fd uintptr) {
				if local, peer := sysLocal(int(fd)), sysPeer(int(fd)); local != from || peer != to {
					t.Errorf("got %v to %v, want %v to %v", local, peer, from, to)
				}
			})
		})
	}
}

// linkLocalAddr returns a link-local IPv6 address of this host with its zone, or the zero value.
func linkLocalAddr() netip.Addr {
	interfaces, _ := net.Interfaces()
	for _, i := range interfaces {
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is6() && p.Addr().IsLinkLocalUnicast() {
				return p.Addr().WithZone(i.Name)
			}
		}
	}
	return netip.Addr{}
}
