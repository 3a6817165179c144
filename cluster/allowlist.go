package cluster

import (
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// Without a key, any host that reaches a member's port could join it. [Options].OnlySeeds turns the seeds into an allow
// list: every member must be on this host or have a seed's address, and the port talks to no other host (firewall.go).
// Members on different hosts must therefore list each other. Both ends report an exclusion.

// allowedTTL is how long an address stays allowed after its host name last resolved to it, since a DNS server may
// return only some of many addresses at a time. Nothing expires while the name does not resolve.
const allowedTTL = 10 * time.Minute

// errUnnamed is the error for an address that is not on the allow list. gossipLog recognizes it in memberlist's log
// output.
var errUnnamed = errors.New("no seed has this address")

// AdmissionRemedy tells an operator how to admit a member that an allow list excludes.
const AdmissionRemedy = "run 'kzfast keys --make FILE' and set FILE as <kz:key-file> on every member, " +
	"or list all other members in each member's <connect>tcp://host:port</connect>"

// An allowlist holds the addresses of the seeds and of this host. A nil list allows every address.
type allowlist struct {
	interfaceAddrs func() ([]net.Addr, error)

	mu       sync.Mutex
	local    []netip.Prefix                          // this host's addresses, as of the latest refreshLocal
	resolved map[string]map[netip.AddrPort]time.Time // by seed: when it last resolved to each address
}

// newAllowlist returns the allow list for seeds. After a binary upgrade, it starts with the addresses that the old
// process had resolved.
func newAllowlist(seeds []seed, o *Options) *allowlist {
	l := &allowlist{interfaceAddrs: o.interfaceAddrs, resolved: make(map[string]map[netip.AddrPort]time.Time)}
	l.refreshLocal()
	for _, s := range seeds {
		l.resolved[s.String()] = make(map[netip.AddrPort]time.Time)
		if a, err := netip.ParseAddr(s.host); err == nil {
			l.set(s, []netip.AddrPort{netip.AddrPortFrom(a.Unmap(), s.port)}, time.Now())
		} else if o.Before != nil {
			l.set(s, o.Before.Named[s.String()], time.Now())
		}
	}
	return l
}

// set records the current addresses of a seed.
func (l *allowlist) set(s seed, addrs []netip.AddrPort, now time.Time) {
	if l == nil || len(addrs) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	resolved := l.resolved[s.String()]
	for _, a := range addrs {
		resolved[a] = now
	}
	maps.DeleteFunc(resolved, func(_ netip.AddrPort, last time.Time) bool { return now.Sub(last) > allowedTTL })
}

// refreshLocal reads this host's addresses again. That is too slow to do for each packet.
func (l *allowlist) refreshLocal() {
	if l == nil {
		return
	}
	addrs, err := l.interfaceAddrs()
	if err != nil {
		return // keep the previous ones
	}
	var local []netip.Prefix
	for _, a := range addrs {
		p, _ := netip.ParsePrefix(a.String()) // an invalid prefix contains nothing
		if !p.Addr().IsLoopback() {
			p = netip.PrefixFrom(p.Addr(), p.Addr().BitLen())
		}
		local = append(local, p)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.local = local
}

// allows reports whether a is an allowed member address.
func (l *allowlist) allows(a netip.AddrPort) bool {
	return l == nil || l.isLocalOr(a.Addr(), func(b netip.AddrPort) bool { return a == b })
}

// allowsHost reports whether any allowed address is on host.
func (l *allowlist) allowsHost(host netip.Addr) bool {
	return l == nil || l.isLocalOr(host, func(b netip.AddrPort) bool { return host == b.Addr() })
}

// isLocalOr reports whether host is this host, or the address of a seed satisfies ok.
func (l *allowlist) isLocalOr(host netip.Addr, ok func(netip.AddrPort) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.ContainsFunc(l.local, func(p netip.Prefix) bool { return p.Contains(host) }) {
		return true
	}
	for _, resolved := range l.resolved {
		for a := range resolved {
			if ok(a) {
				return true
			}
		}
	}
	return false
}

// snapshot returns the list for the process that replaces this one.
func (l *allowlist) snapshot() map[string][]netip.AddrPort {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make(map[string][]netip.AddrPort)
	for s, resolved := range l.resolved {
		list[s] = slices.Collect(maps.Keys(resolved))
	}
	return list
}

// Excluded returns the IDs of the members that are online in o.Before, and that a member started with o would leave
// out. If the addresses in o.Before do not cover them, it resolves the seeds, for up to a second, and adds the results.
func (o *Options) Excluded() []string {
	settled := *o
	seeds, err := settled.complete()
	if err != nil || !settled.OnlySeeds || o.Before == nil { // Start reports the error
		return nil
	}
	excluded := func() (ids []string) {
		l := newAllowlist(seeds, &settled)
		for _, k := range o.Before.Others {
			if a, ok := parseName(k.Name); ok && k.Online && !l.allows(a) {
				ids = append(ids, idOf(k.Name))
			}
		}
		return ids
	}
	if excluded() == nil {
		return nil
	}
	named := make(map[string][]netip.AddrPort)
	for i, addrs := range o.resolveSeeds() {
		name := seeds[i].String()
		named[name] = append(addrs, o.Before.Named[name]...)
	}
	o.Before.Named = named
	return excluded()
}

// allows reports whether a is an allowed member address, and logs it if not.
func (c *Cluster) allows(a netip.AddrPort) bool {
	if c.allowed.allows(a) {
		return true
	}
	c.reportExcluded(a)
	return false
}

// reportExcluded reports a member that is not on the allow list. The port is 0 if only the host is known.
func (c *Cluster) reportExcluded(a netip.AddrPort) {
	m := Member{ID: strings.TrimSuffix(idOf(nameOf(a)), ":0"), Addr: a}
	now := time.Now()
	if !c.told.First("unnamed "+m.ID, now) {
		return
	}
	if _, ok := c.leftOut.Allow("", linesPerSecond, time.Second, now); ok {
		c.log.Warn("member left out: no connect of this member names it", "member", m.ID, "remedy", AdmissionRemedy)
		c.heal.lookNow() // a seed's name may have gained this address since the last lookup
		c.box.put(func() { c.dispatch([]Event{{Kind: Unnamed, Member: m}}) })
	}
}

// handleBeacon handles an address that was discovered by multicast.
func (c *Cluster) handleBeacon(a netip.AddrPort) {
	if c.allows(a) {
		c.heal.hear(a)
	}
}
