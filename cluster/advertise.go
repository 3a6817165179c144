package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A member that listens on a wildcard address must find out at which local address the others reach it. That is the
// source address of its route to them.

// findTimeout bounds the DNS lookups of the seeds. It can be short, because the gateway has already started these
// lookups while loading its configuration.
const findTimeout = time.Second

// findAddress chooses the address that a member advertises if it listens on a wildcard address.
func (o *Options) findAddress() (netip.Addr, error) {
	if p := o.Before; p != nil && o.canAdvertise(p.Reached) && isLocal(p.Reached) {
		return p.Reached, nil
	}
	if o.Multicast.IsValid() && o.Interface != "" {
		if a := o.addressOn(o.Interface); a.IsValid() {
			return a, nil
		}
	}
	seeds := o.seedAddrs()
	others := slices.DeleteFunc(slices.Clone(seeds), func(a netip.AddrPort) bool {
		// Drop this host's own name, which /etc/hosts may map to loopback.
		return len(o.Seeds) > 1 && a.Addr().IsLoopback() && a.Port() == o.Bind.Port()
	})
	if a := o.commonSource(others); a.IsValid() {
		return a, nil
	}
	for _, remote := range []string{"192.0.2.1:9", "[2001:db8::1]:9"} {
		if a := o.sourceTo(netip.MustParseAddrPort(remote)); a.IsValid() {
			return a, nil
		}
	}
	addrs, _ := net.InterfaceAddrs()
	if a := o.firstUsable(addrs); a.IsValid() {
		return a, nil
	}
	// Reuse the previously advertised address, which the host has lost but may regain. Otherwise Cluster.Elsewhere
	// finds a better one later.
	if p := o.Before; p != nil && o.canAdvertise(p.Reached) {
		return p.Reached, nil
	}
	if a := o.commonSource(seeds); a.IsValid() { // as a last resort, accept loopback until the network is up
		return a, nil
	}
	return netip.Addr{}, fmt.Errorf("cluster accept %s: no address to advertise could be found; set an explicit one (this machine has %s)", o.Bind.Addr(), localAddrs())
}

// seedAddrs returns the addresses of the seeds that resolve in time, and the multicast group.
func (o *Options) seedAddrs() []netip.AddrPort {
	list := slices.Concat(o.resolveSeeds()...)
	if o.Multicast.IsValid() {
		list = append(list, o.Multicast)
	}
	return list
}

// resolveSeeds returns the addresses of each seed, as far as it resolves in time.
func (o *Options) resolveSeeds() [][]netip.AddrPort {
	ctx, cancel := context.WithTimeout(context.Background(), findTimeout)
	defer cancel()
	lookup := o.lookup
	if lookup == nil {
		lookup = systemLookup
	}
	found := make([][]netip.AddrPort, len(o.Seeds))
	var lookups sync.WaitGroup
	for i, text := range o.Seeds {
		s, err := parseSeed(text)
		if a, notIP := netip.ParseAddr(s.host); err == nil && notIP == nil {
			found[i] = []netip.AddrPort{netip.AddrPortFrom(a.Unmap(), s.port)}
		} else if err == nil {
			lookups.Go(func() { found[i], _ = s.resolve(ctx, lookup) })
		}
	}
	lookups.Wait()
	return found
}

// commonSource returns the most common source address of the routes to others, or zero. It prefers any address to a
// loopback one.
func (o *Options) commonSource(others []netip.AddrPort) (best netip.Addr) {
	votes := make(map[netip.Addr]int)
	for _, to := range others {
		a := o.sourceTo(to)
		if !a.IsValid() {
			continue
		}
		votes[a]++
		if !best.IsValid() || best.IsLoopback() && !a.IsLoopback() || best.IsLoopback() == a.IsLoopback() && votes[a] > votes[best] {
			best = a
		}
	}
	return best
}

// sourceTo returns the source address of the route to a host, or zero if there is none. No packet is sent.
func (o *Options) sourceTo(to netip.AddrPort) netip.Addr {
	if !o.canAdvertise(to.Addr()) {
		return netip.Addr{}
	}
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return netip.Addr{}
	}
	defer c.Close()
	if a := c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap(); o.canAdvertise(a) {
		return a
	}
	return netip.Addr{}
}

// canAdvertise reports whether a is covered by the member's wildcard listener, and is usable by other hosts.
func (o *Options) canAdvertise(a netip.Addr) bool {
	return a.IsValid() && a.Zone() == "" && !a.IsLinkLocalUnicast() && (a.Is4() || o.Bind.Addr().Is6())
}

func (o *Options) firstUsable(addrs []net.Addr) netip.Addr {
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && o.canAdvertise(p.Addr()) && !p.Addr().IsLoopback() {
			return p.Addr()
		}
	}
	return netip.Addr{}
}

// addressOn returns an address of the named interface that can be advertised, or zero.
func (o *Options) addressOn(name string) netip.Addr {
	i, err := net.InterfaceByName(name)
	if err != nil {
		return netip.Addr{}
	}
	addrs, _ := i.Addrs()
	return o.firstUsable(addrs)
}
