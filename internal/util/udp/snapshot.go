package udp

import (
	"net"
	"net/netip"
)

// A KeptMembership is the snapshot of a socket's multicast group membership, for a binary upgrade. It is needed because
// the kernel forgets an interface that has been removed.
type KeptMembership struct {
	// Index identifies the interface on which the socket has joined. It is 0 while that interface is missing.
	Index   int
	Name    string // Name is the name of the interface on which the socket has joined.
	Awaited string // Awaited names the missing interface for which the current one is a substitute, or is empty.
}

// Snapshot returns the snapshot of the socket's multicast group membership. It must not run concurrently with
// [Socket.Rejoin].
func (s *Socket) Snapshot() KeptMembership {
	return KeptMembership{Index: s.joinedOn.Index, Name: s.joinedOn.Name, Awaited: s.awaited}
}

// Restore sets the multicast group membership of an inherited socket from the snapshot k. Call it before
// [Socket.Receive]. group and name are as for [Socket.Rejoin].
func (s *Socket) Restore(k KeptMembership, group netip.Addr, name string) {
	s.joinedOn = net.Interface{Index: k.Index, Name: k.Name}
	s.awaited = k.Awaited
	index := k.Index
	if k.Name == "" {
		index = unknownIndex
	}
	s.setScope(group, name, index)
}

// AllowSubstitute lets the next [Socket.Rejoin] choose another interface from the routing table, if the socket's own
// interface has been removed.
func (s *Socket) AllowSubstitute() { s.maySubstitute = true }
