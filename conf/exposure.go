package conf

import (
	"net/netip"
	"slices"
)

// A reach is from where an address can be reached.
type reach int

const (
	fromHere    reach = iota // from this machine only
	fromNetwork              // from a private network
	fromAll                  // from anywhere
)

// carrierNet is shared by the customers of a provider (RFC 6598).
var carrierNet = netip.MustParsePrefix("100.64.0.0/10")

func reachOf(a netip.Addr) reach {
	switch a = a.Unmap(); {
	case a.IsLoopback():
		return fromHere
	case a.IsPrivate(), a.IsLinkLocalUnicast(), carrierNet.Contains(a):
		return fromNetwork
	}
	return fromAll
}

// An exposure is an address at which others reach a member of a cluster, and from where.
type exposure struct {
	text string // as messages name it
	at   int    // index in Accepts; their number for kz:advertise
	reach
}

// mostExposed gives the address that can be reached from furthest away. find gives the
// addresses of a host as far as they are known.
func (c *Cluster) mostExposed(find func(host, iface string) []netip.Addr) (most exposure) {
	try := func(at int, text, host, iface string) {
		for _, a := range find(host, iface) {
			if r := reachOf(a); r > most.reach {
				most = exposure{text, at, r}
				if a.String() != host {
					most.text += " (" + a.String() + ")"
				}
			}
		}
	}
	for i, u := range c.Accepts {
		try(i, "cluster accept "+u.String(), u.Host, u.Iface)
	}
	if host, _, ok := splitAuthority(c.Advertise); ok && host != "" {
		try(len(c.Accepts), "<kz:advertise> "+shown(c.Advertise), host, "")
	}
	return most
}

// written are the addresses that a configuration itself gives. What a wildcard
// stands for, only the host knows.
func written(host, _ string) []netip.Addr {
	if a, err := netip.ParseAddr(host); err == nil && !a.IsUnspecified() {
		return []netip.Addr{a}
	}
	return nil
}

// checkStrangers is KZ-18: whoever reaches the port of a cluster without a key
// can join it and is sent clients, unless that is anybody.
func (c *Cluster) checkStrangers(rep *report, at Pos, x exposure, alone bool) {
	if !c.keyless() || x.reach == fromHere {
		return
	}
	remedy := "run 'kzfast keys --make FILE', copy FILE to every member and add " + keyFileElement("FILE") + " to <cluster>"
	switch {
	case x.reach == fromNetwork:
		rep.warnf(at, "KZ-18", "%s can be reached from other machines and the cluster has no key: any host that reaches it can join and receive clients; %s", x.text, remedy)
	case alone:
		rep.warnf(at, "KZ-18", "%s is a public address, the cluster has no key, and no <connect> names another member by tcp://host:port: this member stays alone; %s", x.text, remedy)
	default:
		rep.warnf(at, "KZ-18", "%s is a public address and the cluster has no key: only members listed in this member's <connect> can join, so each must list all others; preferably %s", x.text, remedy)
	}
}

// keyless reports that no key keeps strangers out, and that nobody has accepted them.
func (c *Cluster) keyless() bool { return c.KeyFile == "" && len(c.Keys) == 0 && !c.Insecure }

// OnlyNamed reports whether the member takes only those as members that Connects name: anybody
// could join it otherwise. It may block on name servers.
func (c *Cluster) OnlyNamed(r Resolver) bool {
	if !c.keyless() {
		return false
	}
	find := written
	if h, err := newHost(r); err == nil {
		find = h.reached(c)
	}
	return c.mostExposed(find).reach == fromAll
}

// alone reports that no connect leads to another member, as far as find knows the addresses of a host.
func (c *Cluster) alone(own []netip.Addr, find func(host, iface string) []netip.Addr) bool {
	return !slices.ContainsFunc(c.Connects, func(u URI) bool {
		addrs := find(u.Host, u.Iface)
		other := len(addrs) == 0 || slices.ContainsFunc(addrs, func(a netip.Addr) bool { return !slices.Contains(own, a) })
		return u.Scheme == "tcp" && (other || u.Port != c.Accepts[0].Port)
	})
}

// addresses are those at which others reach the member.
func (c *Cluster) addresses(find func(host, iface string) []netip.Addr) (own []netip.Addr) {
	for _, u := range c.Accepts {
		own = append(own, find(u.Host, u.Iface)...)
	}
	if host, _, ok := splitAuthority(c.Advertise); ok && host != "" {
		own = append(own, find(host, "")...)
	}
	return own
}
