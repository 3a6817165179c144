package cluster

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// Without a key, any host that reaches a member's port can join it. If the port is public, [Options].OnlySeeds turns
// the seeds into an allow list: every member must have a seed's address, and the port talks to no other host
// (firewall.go). Two members must therefore list each other. Excluded members are reported.

// allowedTTL is how long an address stays allowed after its host name last resolved to it, since a DNS server may
// return only some of many addresses at a time. Nothing expires while the name does not resolve.
const allowedTTL = 10 * time.Minute

// errUnnamed is the error for an address that is not on the allow list. gossipLog recognizes it in memberlist's log
// output.
var errUnnamed = errors.New("no seed has this address")

// An allowlist holds the addresses of the seeds. A nil list allows every address.
type allowlist struct {
	isSelf func(netip.AddrPort) bool // recognizes this member's addresses, which are never listed

	mu       sync.Mutex
	resolved map[string]map[netip.AddrPort]time.Time // by seed: when it last resolved to each address
}

// newAllowlist returns the allow list for seeds. After a binary upgrade, it starts with the addresses that the old
// process had resolved.
func newAllowlist(seeds []seed, isSelf func(netip.AddrPort) bool, before *Past) *allowlist {
	l := &allowlist{isSelf: isSelf, resolved: make(map[string]map[netip.AddrPort]time.Time)}
	for _, s := range seeds {
		l.resolved[s.String()] = make(map[netip.AddrPort]time.Time)
		if a, err := netip.ParseAddr(s.host); err == nil {
			l.set(s, []netip.AddrPort{netip.AddrPortFrom(a.Unmap(), s.port)}, time.Now())
		} else if before != nil {
			l.set(s, before.Named[s.String()], time.Now())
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
		if !l.isSelf(a) {
			resolved[a] = now
		}
	}
	maps.DeleteFunc(resolved, func(_ netip.AddrPort, last time.Time) bool { return now.Sub(last) > allowedTTL })
}

// allows reports whether a is an allowed member address.
func (l *allowlist) allows(a netip.AddrPort) bool {
	return l == nil || l.any(func(b netip.AddrPort) bool { return a == b })
}

// allowsHost reports whether any allowed address is on host.
func (l *allowlist) allowsHost(host netip.Addr) bool {
	return l == nil || l.any(func(b netip.AddrPort) bool { return host == b.Addr() })
}

func (l *allowlist) any(ok func(netip.AddrPort) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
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
		c.log.Warn("member left out: no connect of this member names it", "member", m.ID)
		c.box.put(func() { c.dispatch([]Event{{Kind: Unnamed, Member: m}}) })
	}
}

// handleBeacon handles an address that was discovered by multicast.
func (c *Cluster) handleBeacon(a netip.AddrPort) {
	if c.allows(a) {
		c.heal.hear(a)
	}
}
