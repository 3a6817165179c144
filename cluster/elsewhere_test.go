package cluster

import (
	"net/netip"
	"testing"
)

func TestBetterSource(t *testing.T) {
	own, other, loopback := netip.MustParseAddr("172.17.0.1"), netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("127.0.0.1")
	type route struct {
		from    netip.Addr
		answers bool
	}
	for name, c := range map[string]struct {
		routes []route
		want   netip.Addr
	}{
		"a member answers elsewhere":   {[]route{{own, false}, {other, true}}, other},
		"the default route is no help": {routes: []route{{other, false}}},
		"one still answers here":       {routes: []route{{own, true}, {other, true}, {other, true}}},
		"loopback":                     {routes: []route{{loopback, true}}},
		"no route":                     {routes: []route{{}}},
	} {
		var peers []netip.AddrPort
		for i := range c.routes {
			peers = append(peers, netip.AddrPortFrom(other.Next(), uint16(i)))
		}
		got := betterSource(own, peers, func(p netip.AddrPort) netip.Addr { return c.routes[p.Port()].from }, func(p netip.AddrPort) bool { return c.routes[p.Port()].answers })
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
