package conf

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// A member's own name is the host name in the first accept of its cluster. On the member's host it may resolve to
// several addresses, or to a loopback address that is of no use to others. This file decides where such a member
// listens.

// debianSelf is the address that Debian and Ubuntu give to a host's own name in /etc/hosts.
var debianSelf = netip.MustParseAddr("127.0.1.1")

const reachableElement = "<kz:addresses>reachable</kz:addresses>"

// ownName returns "" if the member accepts at an address, an interface or localhost.
func (c *Cluster) ownName() string {
	if c == nil || len(c.Accepts) == 0 {
		return ""
	}
	u := c.Accepts[0]
	if _, literal := u.Addr(); literal || strings.HasSuffix("."+u.Host, ".localhost") {
		return ""
	}
	return u.Host
}

// markOwnBinds applies kz:addresses to the accepts that are bound to the member's own name.
func (c *Config) markOwnBinds() {
	name := c.Cluster.ownName()
	if name == "" || !c.Cluster.ReachableAddresses {
		return
	}
	backendPorts := make(map[int]bool)
	for _, s := range c.Services {
		for _, u := range s.Connects {
			backendPorts[u.Port] = backendPorts[u.Port] || isLoopback(u)
		}
	}
	for _, a := range c.Accepts {
		if a.Bind.Host == name {
			a.Bind.member, a.Bind.besideBackend = c.Cluster, backendPorts[a.Bind.Port]
		}
	}
}

// IsOwnName reports whether b stands for all addresses at which others reach this member.
func (b Bind) IsOwnName() bool { return b.member != nil }

// ownAddrs returns where b listens, given the addresses of the member's name.
func (b Bind) ownAddrs(r Resolver, named []netip.Addr) ([]netip.Addr, error) {
	h, err := newHost(r)
	switch {
	case err != nil:
		return nil, err
	case !isLoopbackName(named) || b.member.isOnOneHost(named, b.member.partners(r)):
		return h.bindable(named), nil
	case b.besideBackend: // a wildcard would take the backend's port
		return slices.Concat(named[:1], keep(h.addrs, netip.Addr.IsGlobalUnicast)), nil
	}
	return []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}, nil
}

// AcceptAddr returns the address at which one of the cluster's accepts listens. It may block on name servers.
func (c *Cluster) AcceptAddr(u URI, r Resolver) (netip.Addr, error) {
	named, err := resolve(r, u.Host, u.Iface)
	if err != nil {
		return netip.Addr{}, err
	}
	if !c.ReachableAddresses || u.Host == "" || u.Host != c.ownName() {
		return named[0], nil
	}
	partners := c.partners(r)
	needsIPv6 := slices.ContainsFunc(partners, func(p []netip.Addr) bool { return p[0].Is6() })
	switch {
	case c.isOnOneHost(named, partners), isLoopbackName(named) && len(c.Accepts) > 1: // a wildcard would overlap the other accepts
		return named[0], nil
	case isLoopbackName(named) && needsIPv6:
		return netip.IPv6Unspecified(), nil
	case isLoopbackName(named):
		return netip.IPv4Unspecified(), nil
	}
	h, err := newHost(r)
	if err != nil {
		return netip.Addr{}, err
	}
	named = keep(named, func(a netip.Addr) bool { return !a.IsLoopback() })
	if family := keep(named, func(a netip.Addr) bool { return a.Is6() == needsIPv6 }); len(family) > 0 {
		named = family
	}
	others := slices.Concat(partners...)
	return slices.MinFunc(h.bindable(named), func(a, b netip.Addr) int { // name servers rotate their answers
		return cmp.Or(commonBits(b, others)-commonBits(a, others), a.Compare(b))
	}), nil
}

// isOnOneHost reports whether all members run on this machine, given the addresses of the member's name. A partner that
// does not resolve is no reason to leave a loopback address that the operator has chosen.
func (c *Cluster) isOnOneHost(named []netip.Addr, partners [][]netip.Addr) bool {
	return areAllLoopback(partners) || len(partners) == 0 && isLoopbackName(named) && named[0] != debianSelf && !c.usesMulticast()
}

// partners returns the addresses of each other member that the connects name and that resolves, IPv4 first.
func (c *Cluster) partners(r Resolver) (list [][]netip.Addr) {
	for _, u := range c.Connects {
		if u.Scheme != "tcp" || u.Authority() == c.Accepts[0].Authority() {
			continue
		}
		if addrs, err := resolve(withCache(r), u.Host, u.Iface); err == nil {
			list = append(list, addrs)
		}
	}
	return list
}

// CheckLoopback returns the cause and the remedy if the member advertises a name that resolves to loopback, although
// its partners are on other hosts. Otherwise both are "".
func (c *Cluster) CheckLoopback(r Resolver) (cause, remedy string) {
	var addr netip.Addr
	name, remedy := c.ownName(), "give the name this host's network address in /etc/hosts"
	if host, _, _ := splitAuthority(c.Advertise); host != "" && written(host, "") == nil {
		if addrs, err := resolve(r, host, ""); err == nil && addrs[0].IsLoopback() {
			name, addr, remedy = host, addrs[0], "put an address into <kz:advertise>, or "+remedy
		}
	}
	if name != "" && !addr.IsValid() {
		addr, _ = c.AcceptAddr(c.Accepts[0], r) // checkCluster reports the error
		if !c.ReachableAddresses {
			remedy = "add " + reachableElement + " to <cluster>, or " + remedy
		}
	}
	if !addr.IsLoopback() {
		return "", ""
	}
	if partners := c.partners(r); areAllLoopback(partners) || len(partners) == 0 && (addr != debianSelf || !c.usesMulticast()) {
		return "", ""
	}
	return fmt.Sprintf("%s resolves to the loopback address %s on this host, so members on other hosts cannot reach this one", name, addr), remedy
}

func (c *Cluster) usesMulticast() bool { return len(c.Connects) > 0 && c.Connects[0].Scheme == "udp" }

// HostNotes returns the [Config.Notes] that depend on this host. It may block on name servers.
func (c *Config) HostNotes(r Resolver) []string {
	name := c.Cluster.ownName()
	if name == "" || c.Cluster.ReachableAddresses {
		return nil
	}
	bindsFirst := func(a *Accept) bool { return a.Bind.Host == name && a.Bind.Option != "" }
	if !slices.ContainsFunc(c.Services, func(s *Service) bool { return slices.ContainsFunc(s.Accepts, bindsFirst) }) {
		return nil
	}
	named, _ := resolve(r, name, "")
	if len(named) < 2 || isLoopbackName(named) {
		return nil
	}
	return []string{fmt.Sprintf("%s: %s has several addresses, and this member does not listen at %s, so clients are refused there; add %s to <cluster>",
		c.Cluster.Pos, name, addrList(named[1:]), reachableElement)}
}

// bindable returns the addresses that this host can open. If there is none, it returns the first, whose error tells
// why.
func (h *host) bindable(addrs []netip.Addr) []netip.Addr {
	if local := keep(addrs, func(a netip.Addr) bool { return !a.IsLinkLocalUnicast() && (h.local(a) || h.r.OpensMissing(a)) }); len(local) > 0 {
		return local
	}
	return addrs[:1]
}

// isLoopbackName reports whether a name has only loopback addresses in its preferred family.
func isLoopbackName(addrs []netip.Addr) bool {
	return !slices.ContainsFunc(addrs, func(a netip.Addr) bool { return a.Is4() == addrs[0].Is4() && !a.IsLoopback() })
}

// areAllLoopback reports whether there are partners, and all of them run on this machine.
func areAllLoopback(partners [][]netip.Addr) bool {
	return len(partners) > 0 && !slices.ContainsFunc(partners, func(p []netip.Addr) bool { return !isLoopbackName(p) })
}

// commonBits returns the length of the longest prefix that a shares with any of others.
func commonBits(a netip.Addr, others []netip.Addr) int {
	bits := a.BitLen()
	for bits > 0 && !slices.ContainsFunc(others, netip.PrefixFrom(a, bits).Contains) {
		bits--
	}
	return bits
}

func keep(addrs []netip.Addr, wanted func(netip.Addr) bool) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(addrs), func(a netip.Addr) bool { return !wanted(a) })
}
