package conf

import (
	"bytes"
	"maps"
	"net/netip"
	"slices"
)

// CheckMembers compares the files of several members of one cluster, M-1 to
// M-15 of config.md §15; M-5, M-8, M-13, M-14 and M-16 concern one file and
// are found by [Load]. r says where the hosts of balancers lead (M-10); without
// it nothing is asked of the host. Files with meeting places may be those of
// outer and of inner gateways: each side is compared in itself, and then with the other.
func CheckMembers(cfgs []*Config, r Resolver) Diagnostics {
	var rep report
	for _, group := range clustersOf(&rep, cfgs) {
		m := members{&rep, group}
		m.check(r)
	}
	checkSides(&rep, cfgs)
	return rep.done()
}

type members struct {
	*report
	cfgs []*Config
}

func (m *members) check(r Resolver) {
	for _, c := range m.cfgs {
		m.single(c)
	}
	if len(m.cfgs) > 1 {
		m.names()
		m.discovery()
		m.balancers()
		m.counterparts()
		m.nodes()
		m.clusterAccepts()
		m.keys()
	}
	if r != nil {
		m.balancerHosts(r)
	}
}

// at is the cluster element of a file, or the file.
func at(c *Config) Pos {
	if c.Cluster != nil {
		return c.Cluster.Pos
	}
	return Pos{File: c.File}
}

// single is M-1, M-6 and M-15.
func (m *members) single(c *Config) {
	if c.Cluster != nil && c.Cluster.Name == "kzha" {
		m.add(at(c), "M-1", Info, "cluster name kzha was required in 3.x; any name that is the same on all members will do now")
	}
	for s, a := range c.Accepts {
		if s.Type == "balancer" && a.Bind.Option == "" && !a.URI.IsWildcard() && !s.AcceptOptions.ReusePort && len(m.cfgs) > 1 {
			m.warnf(a.Pos, "M-6", "balancer %q: accept %s has no bind option, so every member opens the addresses of %s; bind it to the member's own address with %s.bind", shown(s.Name), a.URI, a.URI.Host, nearestBind(a.URI))
		}
	}
	if c.Namespace < NS201409 {
		m.add(Pos{File: c.File}, "M-15", Info, "namespace %s is older than 2014/09; %s is the current one", c.Namespace, NS201606.URI())
		var open []string
		for _, s := range c.Services {
			if s.RealmName != "" && !s.Protected {
				open = append(open, s.Name)
			}
		}
		if len(open) > 0 {
			m.warnf(Pos{File: c.File}, "M-15", "under 2016/06 the realms of these services would be enforced: %s; remove <realm-name> there to keep them open", shown(list(open)))
		}
	}
}

// names is M-2.
func (m *members) names() {
	var first *Config
	for _, c := range m.cfgs {
		switch {
		case c.Cluster == nil:
			m.errorf(at(c), "M-2", "this file has no cluster element, so it is not a member of anything; add one")
		case first == nil:
			first = c
		case c.Cluster.Name != first.Cluster.Name:
			m.errorf(at(c), "M-2", "cluster name %q differs from %q in %s; members with different names never join: make them equal", shown(c.Cluster.Name), shown(first.Cluster.Name), first.File)
		}
	}
}

func (m *members) clustered() []*Config {
	var out []*Config
	for _, c := range m.cfgs {
		if c.Cluster != nil {
			out = append(out, c)
		}
	}
	return out
}

func kind(c *Config) string {
	if len(c.Cluster.Connects) == 0 {
		return "none"
	}
	return c.Cluster.Connects[0].Scheme
}

// discovery is M-3 and M-4.
func (m *members) discovery() {
	cs := m.clustered()
	if len(cs) < 2 {
		return
	}
	kinds := make(map[string]*Config)
	for _, c := range cs {
		kinds[kind(c)] = c
	}
	udp, tcp := kinds["udp"], kinds["tcp"]
	switch {
	case udp != nil && tcp != nil:
		m.errorf(at(tcp), "M-3", "this member looks for others by tcp, %s by multicast; use one kind in all members", udp.File)
	case udp != nil:
		for _, c := range cs {
			if kind(c) == "udp" && c.Cluster.Connects[0] != udp.Cluster.Connects[0] {
				m.errorf(at(c), "M-4", "multicast connect %s differs from %s in %s; members in different groups never find each other: make them equal", c.Cluster.Connects[0], udp.Cluster.Connects[0], udp.File)
			}
			if kind(c) == "none" {
				m.errorf(at(c), "M-3", "this member has no connect while others use %s; add it", udp.Cluster.Connects[0])
			}
		}
	default:
		m.connected(cs)
		m.named(cs)
	}
}

// linked reports whether a connect of a leads to b.
func linked(a, b *Config) bool {
	return slices.ContainsFunc(a.Cluster.Connects, func(u URI) bool {
		return slices.ContainsFunc(b.Cluster.Accepts, func(v URI) bool { return u == v || floating(v) && u.Port == v.Port })
	})
}

// named finds members that others leave out, because there is no key and strangers can reach them.
func (m *members) named(cs []*Config) {
	for _, a := range cs {
		own := a.Cluster.addresses(written)
		isOwn := func(addr netip.Addr) bool { return slices.Contains(own, addr) }
		onlyNamed := a.Cluster.admitsOnlyNamed(a.Cluster.mostExposed(written).reach, a.Cluster.alone(own, written))
		for _, b := range cs {
			if a != b && onlyNamed && !linked(a, b) && !slices.ContainsFunc(b.Cluster.addresses(written), isOwn) {
				m.warnf(at(a), "M-4", "without a cluster key, this member admits only the members that it lists; list one of %s (%s), unless a host name already covers it", uris(b.Cluster.Accepts), b.File)
			}
		}
	}
}

// connected walks connects to accepts, in both directions.
func (m *members) connected(cs []*Config) {
	seen := []*Config{cs[0]}
	for i := 0; i < len(seen); i++ {
		for _, c := range cs {
			if !slices.Contains(seen, c) && (linked(seen[i], c) || linked(c, seen[i])) {
				seen = append(seen, c)
			}
		}
	}
	for _, c := range cs {
		if !slices.Contains(seen, c) {
			m.warnf(at(c), "M-4", "no connect links this member with the members around %s, in either direction; list one of %s, unless a host name already covers it", cs[0].File, uris(cs[0].Cluster.Accepts))
		}
	}
}

// balancers is M-7 and M-9: every balancer stands in every member, unless the namespace
// lets some members only serve, with the same accepts and binds of its own.
func (m *members) balancers() {
	names := make(map[string]*Config)
	for _, c := range m.cfgs {
		for _, s := range c.Services {
			if s.Type == "balancer" && names[s.Name] == nil {
				names[s.Name] = c
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		first := names[name]
		one := first.Service(name)
		for _, c := range m.cfgs {
			other := c.Service(name)
			switch {
			case c == first:
			case c.Namespace.balancesApart() && (other == nil || other.Type != "balancer"):
				m.add(Pos{File: c.File}, "M-9", Info, "balancer %q of %s is missing here; clients cannot connect through this member", shown(name), first.File)
			case other == nil || other.Type != "balancer":
				m.errorf(Pos{File: c.File}, "M-9", "balancer %q of %s is missing here; every member needs it, with the same accepts", shown(name), first.File)
			default:
				m.compare(first, one, other)
			}
		}
	}
}

// counterparts is H-1 for all members together: what no member balances is a mistake.
func (m *members) counterparts() {
	accepted := make(map[URI]bool)
	for _, c := range m.cfgs {
		for s, a := range c.Accepts {
			accepted[a.URI] = accepted[a.URI] || s.Type == "balancer"
		}
	}
	for _, c := range m.cfgs {
		for _, s := range c.Services {
			for _, u := range s.Balances {
				if !accepted[u] {
					m.errorf(s.Pos, "H-1", "service %q: no balancer of any of these members accepts balance URI %s; correct it, or add a balancer", shown(s.Name), u)
				}
			}
		}
	}
}

func (m *members) compare(first *Config, one, other *Service) {
	a, b := acceptURIs(one), acceptURIs(other)
	missing := func(u URI) bool { return !slices.Contains(b, u) }
	if len(a) != len(b) || slices.ContainsFunc(a, missing) {
		m.errorf(other.Pos, "M-7", "balancer %q accepts %s here but %s in %s; clients use one public URI: make them equal", shown(other.Name), orNone(uris(b)), orNone(uris(a)), first.File)
	}
	for _, x := range one.Accepts {
		for _, y := range other.Accepts {
			shared := one.AcceptOptions.ReusePort && other.AcceptOptions.ReusePort
			if x.URI == y.URI && y.Bind.Option != "" && !y.Bind.Any() && y.Bind.Iface == "" && y.Bind.Pipe == "" && x.Bind.Socket() == y.Bind.Socket() && !shared {
				m.errorf(y.Pos, "M-7", "balancer %q is bound to %s here and in %s; bind it to each member's own address", shown(other.Name), y.Bind, first.File)
			}
		}
	}
}

func acceptURIs(s *Service) []URI {
	var out []URI
	for _, a := range s.Accepts {
		out = append(out, a.URI)
	}
	return out
}

// nodes is M-11.
func (m *members) nodes() {
	first := make(map[URI]*Config)
	for _, c := range m.cfgs {
		for s, a := range c.Accepts {
			if len(s.Balances) == 0 || a.Bind.Pipe != "" || a.URI.Anywhere() { // others are told an address
				continue
			}
			if other := first[a.URI]; other != nil && other != c {
				m.warnf(a.Pos, "M-11", "service %q: accept %s is also used by a member in %s; a redirect cannot tell them apart: use this member's own host name", shown(s.Name), a.URI, other.File)
			}
			first[a.URI] = c
		}
	}
}

// floating reports whether a cluster accept is another address on each host:
// an interface or the wildcard.
func floating(u URI) bool { return u.Iface != "" || u.Anywhere() }

// clusterAccepts is M-12, and the same for our member names. Equal texts need
// not be equal addresses: floating ones say nothing, and localhost is a name
// of every host.
func (m *members) clusterAccepts() {
	accepts, names := make(map[URI]*Config), make(map[string]*Config)
	for _, c := range m.clustered() {
		clash := false
		for _, u := range c.Cluster.Accepts {
			switch other := accepts[u]; {
			case other == nil || other == c || floating(u):
			case u.Host == "localhost":
				m.warnf(at(c), "M-12", "cluster accept %s is also used in %s; on one host give each member its own port, on several accept on a network address", u, other.File)
				clash = true
			default:
				m.errorf(at(c), "M-12", "cluster accept %s is also used in %s; give each member its own address or port", u, other.File)
				clash = true
			}
			accepts[u] = c
		}
		if c.Cluster.MemberName == "" {
			continue // made of the address it finds at start
		}
		if other := names[c.Cluster.MemberName]; other != nil && !clash {
			m.errorf(at(c), "KZ-16", "member name %q is also used in %s; names are unique: change <kz:name>", shown(c.Cluster.MemberName), other.File)
		}
		names[c.Cluster.MemberName] = c
	}
}

// keys: members need a gossip key in common, and should sign alike.
func (m *members) keys() {
	cs := m.clustered()
	for _, c := range cs[min(1, len(cs)):] {
		a, b := cs[0].Cluster, c.Cluster
		if (len(a.Keys) > 0) != (len(b.Keys) > 0) {
			m.errorf(at(c), "KZ-15", "gossip is encrypted in one of this file and %s but not in the other; give all members the same <kz:key-file>", cs[0].File)
		} else if len(a.Keys) > 0 && !slices.ContainsFunc(b.Keys, func(k []byte) bool { return bytes.Equal(k, a.Keys[0]) }) {
			m.errorf(at(c), "KZ-15", "the key file does not hold the primary gossip key of %s; give all members the same keys", cs[0].File)
		}
		if a.AffinityKeyFile+b.AffinityKeyFile != "" && !slices.EqualFunc(a.AffinityKeys, b.AffinityKeys, sameKey) {
			m.warnf(at(c), "KZ-15", "the affinity keys differ from those of %s; one member's cookies are invalid at the other: use the same <kz:affinity.key-file>", cs[0].File)
		}
	}
}

// balancerHosts is M-10.
func (m *members) balancerHosts(r Resolver) {
	for _, c := range m.cfgs {
		for s, a := range c.Accepts {
			if s.Type == "balancer" && !a.URI.IsWildcard() {
				m.leadsHere(r, s, a)
			}
		}
	}
}

func (m *members) leadsHere(r Resolver, s *Service, a *Accept) {
	host, err := resolve(r, a.URI.Host, a.URI.Iface)
	if err != nil {
		m.warnf(a.Pos, "M-10", "balancer %q: accept %s: %v; clients need a name that resolves to every member", shown(s.Name), a.URI, err)
		return
	}
	bound, err := a.Bind.Resolve(r)
	if err != nil || a.Bind.Any() || a.Bind.Option == "" || a.Bind.Pipe != "" {
		return
	}
	if !slices.ContainsFunc(bound, func(p netip.AddrPort) bool { return slices.Contains(host, p.Addr()) }) {
		m.warnf(a.Pos, "M-10", "balancer %q: %s resolves to %s, which does not include this member's %s; add it to the name", shown(s.Name), a.URI.Host, addrList(host), a.Bind.Socket())
	}
}
