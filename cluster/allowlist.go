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

// Whoever reaches the port of a member without a key can join it. Where that is anybody,
// [Options].OnlySeeds makes the seeds an allow list: every member has an address of a seed, and the port
// talks to nobody else (firewall.go). So two members have to name each other. Who is left out is reported.

// stillNamed is how long an address counts after its host name has led to it last: a name server may
// give a few of many addresses at a time. While it gives none, all count.
const stillNamed = 10 * time.Minute

// errUnnamed is why an address is refused; gossipLog looks for it.
var errUnnamed = errors.New("no seed has this address")

// An allowlist has the addresses of the seeds. nil allows all.
type allowlist struct {
	own func(netip.AddrPort) bool // is not on the list

	mu    sync.Mutex
	named map[string]map[netip.AddrPort]time.Time // by seed: when it had an address last
}

// newAllowlist begins with the addresses that the old process knew.
func newAllowlist(seeds []seed, own func(netip.AddrPort) bool, before *Past) *allowlist {
	l := &allowlist{own: own, named: make(map[string]map[netip.AddrPort]time.Time)}
	for _, s := range seeds {
		l.named[s.String()] = make(map[netip.AddrPort]time.Time)
		if a, err := netip.ParseAddr(s.host); err == nil {
			l.set(s, []netip.AddrPort{netip.AddrPortFrom(a.Unmap(), s.port)}, time.Now())
		} else if before != nil {
			l.set(s, before.Named[s.String()], time.Now())
		}
	}
	return l
}

// set notes the addresses that a seed has now.
func (l *allowlist) set(s seed, addrs []netip.AddrPort, now time.Time) {
	if l == nil || len(addrs) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	named := l.named[s.String()]
	for _, a := range addrs {
		if !l.own(a) {
			named[a] = now
		}
	}
	maps.DeleteFunc(named, func(_ netip.AddrPort, last time.Time) bool { return now.Sub(last) > stillNamed })
}

// allows reports whether a member may have an address.
func (l *allowlist) allows(a netip.AddrPort) bool {
	return l == nil || l.any(func(b netip.AddrPort) bool { return a == b })
}

// allowsHost reports whether a member may be on a host.
func (l *allowlist) allowsHost(host netip.Addr) bool {
	return l == nil || l.any(func(b netip.AddrPort) bool { return host == b.Addr() })
}

func (l *allowlist) any(ok func(netip.AddrPort) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, named := range l.named {
		for a := range named {
			if ok(a) {
				return true
			}
		}
	}
	return false
}

// keep is for the process that replaces this one.
func (l *allowlist) keep() map[string][]netip.AddrPort {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make(map[string][]netip.AddrPort)
	for s, named := range l.named {
		list[s] = slices.Collect(maps.Keys(named))
	}
	return list
}

// allows reports whether a member may have an address. One that may not is reported.
func (c *Cluster) allows(a netip.AddrPort) bool {
	if c.allowed.allows(a) {
		return true
	}
	c.leaveOut(a)
	return false
}

// leaveOut reports a member that is not on the allow list. The port is 0 when only its host is known.
func (c *Cluster) leaveOut(a netip.AddrPort) {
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

// hearBeacon takes an address from a beacon.
func (c *Cluster) hearBeacon(a netip.AddrPort) {
	if c.allows(a) {
		c.heal.hear(a)
	}
}
