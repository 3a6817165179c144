package udp

import (
	"net/netip"
	"sync"
)

// A groupScope says which datagrams are meant for a multicast socket.
//
// Such a socket is bound to the wildcard address, so it receives unicast and broadcast datagrams to its port. Linux also
// delivers every group that any socket on the host has joined, from every interface. Turning IP_MULTICAST_ALL off is
// not enough: it does not affect queued datagrams, and IPV6_MULTICAST_ALL ignores the interface. It would also silence
// a feed that arrives on an interface where only another program has joined the group.
type groupScope struct {
	group netip.AddrPort
	index int // index identifies the interface on which the socket has joined. It is 0 while that interface is missing.
}

// unknownIndex is the interface index of a groupScope whose membership has not been looked up yet.
const unknownIndex = -1

// splitGroups is the set of multicast groups (address and port) that a socket of this process has joined on an
// explicitly configured interface. Such a group may carry a different feed on each interface. Entries are never
// removed, because a group's datagrams may still arrive after that socket has closed.
var splitGroups sync.Map

// admits reports whether a datagram is meant for the socket. A socket without a multicast group has a nil scope, which
// admits all datagrams.
func (g *groupScope) admits(p packetInfo) bool {
	switch {
	case g == nil:
		return true
	case p.destination != g.group.Addr():
		return false
	case p.index == g.index, p.index == 0, g.index == unknownIndex:
		return true
	}
	_, isSplit := splitGroups.Load(g.group)
	return !isSplit
}

// setScope makes the socket drop all datagrams that are not addressed to group. name is the configured
// interface, or "", and index identifies the interface on which the socket has joined.
func (s *Socket) setScope(group netip.Addr, name string, index int) {
	if !group.IsMulticast() {
		return
	}
	key := groupKey(group, s.boundTo().Port())
	if name != "" {
		splitGroups.Store(key, true)
		s.disableMulticastAll(key.Addr())
	}
	s.scope.Store(&groupScope{group: key, index: index})
}

// groupKey returns the group's address and port as they appear in a datagram's header: unmapped and without a zone.
func groupKey(group netip.Addr, port uint16) netip.AddrPort {
	return netip.AddrPortFrom(group.Unmap().WithZone(""), port)
}
