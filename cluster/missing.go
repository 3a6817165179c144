package cluster

import (
	"net/netip"
	"slices"
)

// Missing returns those addresses of one seed at which no member is online. A host with both IPv4 and IPv6 addresses is
// one member, so only one address family counts.
func (c *Cluster) Missing(seed []netip.AddrPort) []netip.AddrPort {
	members := c.Members()
	isPresent := func(a netip.AddrPort) bool {
		return slices.ContainsFunc(members, func(m Member) bool { return m.Addr == a }) || c.heal.isAlias(a) || c.o.own(a)
	}
	family := c.self.Addr.Addr()
	if i := slices.IndexFunc(members, func(m Member) bool { return slices.Contains(seed, m.Addr) }); i >= 0 {
		family = members[i].Addr.Addr()
	}
	return slices.DeleteFunc(preferFamily(seed, family), isPresent)
}

// preferFamily returns a copy of addrs with only the addresses of the same IP family as like. If there are none, it
// returns all addresses.
func preferFamily(addrs []netip.AddrPort, like netip.Addr) []netip.AddrPort {
	if same := slices.DeleteFunc(slices.Clone(addrs), func(a netip.AddrPort) bool { return a.Addr().Is4() != like.Is4() }); len(same) > 0 {
		return same
	}
	return slices.Clone(addrs)
}

// isAlias reports whether a leads to a member that advertises another address.
func (h *healer) isAlias(a netip.AddrPort) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.known[a]
	return c != nil && !c.member && c.latest == joined && len(h.online) > 0
}

// A JoinState holds the results of the attempts to join the cluster at one address.
type JoinState struct {
	Met        bool // a member has been at the address at some time
	OtherKey   bool // the latest attempt has failed because of the cluster key
	OtherName  bool // the latest attempt has failed because of the cluster name, or the allow list of release 1.9.0
	Unlisted   bool // the latest attempt has failed because the other member does not list this one
	NoListener bool // the latest attempt has failed because the connection was refused
}

// JoinState returns the results of the attempts to join at a.
func (c *Cluster) JoinState(a netip.AddrPort) JoinState {
	s := JoinState{Met: slices.ContainsFunc(c.Others(), func(o Other) bool { return o.Addr == a })}
	c.heal.mu.Lock()
	defer c.heal.mu.Unlock()
	if k := c.heal.known[a]; k != nil {
		s.Met, s.OtherKey, s.OtherName = s.Met || k.member || !k.met.IsZero(), k.latest == otherKey, k.latest == otherCluster
		s.Unlisted, s.NoListener = k.latest == unlisted, k.latest == noListener
	}
	return s
}

// ExcludedBy returns the IDs of the members that refuse this one because their allow list lacks it, in order.
func (c *Cluster) ExcludedBy() (ids []string) {
	c.heal.mu.Lock()
	defer c.heal.mu.Unlock()
	for a, k := range c.heal.known {
		if k.latest == unlisted && !c.heal.online[a] {
			ids = append(ids, idOf(nameOf(a)))
		}
	}
	slices.Sort(ids)
	return ids
}

// HasNeverMet reports whether hostPort, one of [Options].Seeds, has never resolved, or has an address at which no
// member has ever been seen.
func (c *Cluster) HasNeverMet(hostPort string) bool {
	addrs := c.addrsOfSeed(hostPort)
	return len(addrs) == 0 || slices.ContainsFunc(c.Missing(addrs), func(a netip.AddrPort) bool { return !c.JoinState(a).Met })
}

// IsRefusedBy reports whether a gateway runs at one of [Options].Seeds, and has refused the latest attempt to join it.
func (c *Cluster) IsRefusedBy(hostPort string) bool {
	return slices.ContainsFunc(c.Missing(c.addrsOfSeed(hostPort)), func(a netip.AddrPort) bool {
		state := c.JoinState(a)
		return state.OtherKey || state.OtherName
	})
}

// IsVacant reports whether nothing listens at any address of hostPort, one of [Options].Seeds, at which no member is
// online: each has refused the latest connection. It is false for a seed that has not resolved, or does not respond.
func (c *Cluster) IsVacant(hostPort string) bool {
	addrs := c.addrsOfSeed(hostPort)
	return len(addrs) > 0 && !slices.ContainsFunc(c.Missing(addrs), func(a netip.AddrPort) bool { return !c.JoinState(a).NoListener })
}

func (c *Cluster) addrsOfSeed(hostPort string) []netip.AddrPort {
	s, _ := parseSeed(hostPort) // cannot fail, because Start has validated the seeds
	c.heal.mu.Lock()
	addrs := c.heal.resolved[s]
	c.heal.mu.Unlock()
	if a, err := netip.ParseAddrPort(hostPort); err == nil {
		addrs = []netip.AddrPort{unmap(a)}
	}
	return addrs
}
