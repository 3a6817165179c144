package cluster

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/cluster/multicast"
	"github.com/kzfast/kzfast/internal/util/netif"
)

const (
	routeProbeTimeout = 500 * time.Millisecond
	maxRouteProbes    = 4 // the most peers that are probed from each source address
)

// Elsewhere returns the address that a member with a wildcard listener should advertise instead of its current one. It
// returns zero if the current address is correct or explicitly configured, or if no better one is known. It may block
// for half a second.
//
// A changed route is not enough evidence, because the default route takes over while an interface is down. Either
// another member must be reachable from the new address, or the new address must have replaced the old one on its
// interface.
func (c *Cluster) Elsewhere() (addr netip.Addr) {
	own := c.o.found
	if !own.IsValid() {
		return netip.Addr{}
	}
	defer func() { c.elsewhere.Store(&addr) }()
	if slices.ContainsFunc(c.Others(), func(m Other) bool { return m.Linked && c.o.sourceTo(m.Addr) == own }) {
		return netip.Addr{}
	}
	if addr = betterSource(own, c.possibleMembers(), c.o.sourceTo, acceptsConnections); !addr.IsValid() && !isLocal(own) {
		if next := c.o.addressOn(c.foundOn); next.Is4() == own.Is4() && next != own {
			addr = next
		}
	}
	return addr
}

// possibleMembers returns the addresses at which other members are or may be, in random order.
func (c *Cluster) possibleMembers() []netip.AddrPort {
	c.heal.mu.Lock()
	list := slices.Collect(maps.Keys(c.heal.known))
	c.heal.mu.Unlock()
	list = append(list, c.Announcers(multicast.Member)...) // add multicast senders, whose advertised address may be wrong too
	return slices.DeleteFunc(list, c.o.own)
}

// betterSource returns the source address from which the most peers are reachable. It returns zero if no peer is
// reachable, or if any is reachable from own.
func betterSource(own netip.Addr, peers []netip.AddrPort, sourceTo func(netip.AddrPort) netip.Addr, isReachable func(netip.AddrPort) bool) (best netip.Addr) {
	routes := make(map[netip.Addr][]netip.AddrPort)
	for _, p := range peers {
		if from := sourceTo(p); from.IsValid() && (from == own || !from.IsLoopback()) && len(routes[from]) < maxRouteProbes {
			routes[from] = append(routes[from], p)
		}
	}
	if len(routes) == 1 && routes[own] != nil {
		return netip.Addr{}
	}
	reached := make(chan netip.Addr, len(peers))
	var probes sync.WaitGroup
	for from, list := range routes {
		for _, p := range list {
			probes.Go(func() {
				if isReachable(p) {
					reached <- from
				}
			})
		}
	}
	probes.Wait()
	close(reached)
	votes := make(map[netip.Addr]int)
	for from := range reached {
		if from == own {
			return netip.Addr{}
		}
		if votes[from]++; votes[from] > votes[best] || votes[from] == votes[best] && from.Less(best) {
			best = from
		}
	}
	return best
}

func acceptsConnections(a netip.AddrPort) bool {
	conn, err := net.DialTimeout("tcp", a.String(), routeProbeTimeout)
	if err == nil {
		_ = conn.Close() // the error is irrelevant, since nothing was sent
	}
	return err == nil
}

// interfaceWith returns the name of the interface that has a, or "".
func interfaceWith(a netip.Addr) string {
	if !a.IsValid() {
		return ""
	}
	all, _ := netif.List()
	for _, i := range all {
		if i.Has(a) {
			return i.Name
		}
	}
	return ""
}

// NetworkChanged makes the member rejoin its multicast group on the host's current interfaces.
func (c *Cluster) NetworkChanged() {
	if c.beacon != nil {
		c.beacon.Reopen()
	}
}

// Announcers returns the gateways of one kind that have recently sent an announcement to the multicast group.
func (c *Cluster) Announcers(kind multicast.Sender) []netip.AddrPort {
	if c.beacon == nil {
		return nil
	}
	return c.beacon.Recent(kind)
}
