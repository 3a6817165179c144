package udp

import (
	"net/netip"
	"sync"
)

// A groupScope says which multicast datagrams are meant for a socket.
//
// The socket of a group is bound to the wildcard address, so Linux gives it every group that any socket of the host has
// joined, from every interface. Turning IP_MULTICAST_ALL off is not enough: it leaves the datagrams that are queued, and
// its IPv6 twin ignores the interface. It would also silence a feed whose group arrives on an interface that another
// program has joined it on.
type groupScope struct {
	group netip.AddrPort
	index int // of the interface on which the socket is a member; 0 while that is gone
}

// unknownIndex is the index of a groupScope until the membership has been looked up.
const unknownIndex = -1

// splitGroups is the set of groups, each with its port, for which a socket of this process has named an interface. Such a
// group may carry another feed on each interface. It stays in the set, because its datagrams may outlast that socket.
var splitGroups sync.Map

// admits reports whether a datagram is meant for the socket. A nil scope, which is that of a socket without a group,
// admits all datagrams.
func (g *groupScope) admits(p packetInfo) bool {
	switch {
	case g == nil, !p.destination.IsMulticast():
		return true
	case p.destination != g.group.Addr():
		return false
	case p.index == g.index, p.index == 0, g.index == unknownIndex:
		return true
	}
	_, isSplit := splitGroups.Load(g.group)
	return !isSplit
}

// setScope has the socket receive no other group than that one. name is that of the configured interface, or "".
func (s *Socket) setScope(group netip.Addr, name string, index int) {
	if !group.IsMulticast() {
		return
	}
	key := groupKey(group, s.boundTo().Port())
	if name != "" {
		splitGroups.Store(key, true)
		s.refuseOtherMemberships(key.Addr())
	}
	s.scope.Store(&groupScope{group: key, index: index})
}

// groupKey spells a group as the header of a datagram does.
func groupKey(group netip.Addr, port uint16) netip.AddrPort {
	return netip.AddrPortFrom(group.Unmap().WithZone(""), port)
}
