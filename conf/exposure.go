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

// checkStrangers is KZ-18: it says who can join a cluster without a key that other machines reach.
func (c *Cluster) checkStrangers(rep *report, at Pos, x exposure, alone bool) {
	if !c.keyless() || x.reach == fromHere {
		return
	}
	remedy := "run 'kzfast keys --make FILE', copy FILE to every member and add " + keyFileElement("FILE") + " to <cluster>"
	exposed := x.text + " can be reached from other machines"
	if x.reach == fromAll {
		exposed = x.text + " is a public address"
	}
	switch {
	case !c.admitsOnlyNamed(x.reach, alone):
		rep.warnf(at, "KZ-18", "%s and the cluster has no key: any host that reaches it can join and receive clients; %s", exposed, remedy)
	case alone:
		rep.warnf(at, "KZ-18", "%s, the cluster has no key, and no <connect> names another member by tcp://host:port: no other host can join; %s", exposed, remedy)
	default:
		rep.warnf(at, "KZ-18", "%s and the cluster has no key: only members listed in this member's <connect> can join, so each must list all others; preferably %s", exposed, remedy)
	}
}

// keyless reports that no key keeps strangers out, and that nobody has accepted them.
func (c *Cluster) keyless() bool { return c.KeyFile == "" && len(c.Keys) == 0 && !c.Insecure }

// OnlyNamed reports whether the member admits only its own host and the members that Connects name. It may block on
// name servers.
func (c *Cluster) OnlyNamed(r Resolver) bool {
	if !c.keyless() {
		return false
	}
	r = Remembered(r)
	own, others := written, written
	if h, err := newHost(r); err == nil {
		own, others = h.reached(c), (&host{r: withCache(r)}).every
	}
	from := c.mostExposed(own).reach
	for _, u := range c.Accepts {
		if a, err := c.AcceptAddr(u, r); err == nil && a.IsUnspecified() {
			from = max(from, fromNetwork) // a wildcard also listens at the addresses that the host gets later
		}
	}
	return c.admitsOnlyNamed(from, c.kind == KaazingFile && c.alone(c.addresses(own), others))
}

// admitsOnlyNamed is [Cluster.OnlyNamed] for a known reach, and the result of [Cluster.alone]. KAAZING Gateway's guide
// forms a cluster without a key, by multicast or through one known member, so such a file admits a private network.
func (c *Cluster) admitsOnlyNamed(from reach, alone bool) bool {
	seeksOthers := !alone || slices.ContainsFunc(c.Connects, func(u URI) bool { return u.Scheme == "udp" })
	return c.keyless() && (from == fromAll || from == fromNetwork && (c.kind != KaazingFile || !seeksOthers))
}

// alone reports that no tcp connect leads to another member, as far as find knows the addresses of a host.
func (c *Cluster) alone(own []netip.Addr, find func(host, iface string) []netip.Addr) bool {
	return !slices.ContainsFunc(c.Connects, func(u URI) bool {
		if u.Scheme != "tcp" || slices.Contains(c.Accepts, u) {
			return false
		}
		addrs := find(u.Host, u.Iface)
		isOther := func(a netip.Addr) bool { return !a.IsLoopback() && !slices.Contains(own, a) }
		return len(addrs) == 0 || slices.ContainsFunc(addrs, isOther) || len(c.Accepts) > 0 && u.Port != c.Accepts[0].Port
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
