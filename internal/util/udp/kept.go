package udp

import (
	"net"
	"net/netip"
)

// A KeptMembership is what a snapshot holds of a socket's group, because the kernel forgets an interface that is gone.
// Releases up to 1.7.0 leave it zero.
type KeptMembership struct {
	Index   int    // of the interface on which the socket has joined; 0 while that is gone
	Name    string // of that interface
	Awaited string // the interface for which that one is a substitute; "" for none
}

// Keep describes the socket's membership. It must not overlap with [Socket.Rejoin].
func (s *Socket) Keep() KeptMembership {
	return KeptMembership{Index: s.joinedOn.Index, Name: s.joinedOn.Name, Awaited: s.awaited}
}

// Restore continues the membership of an inherited socket, and must precede [Socket.Receive]. group and name are as for
// [Socket.Rejoin].
func (s *Socket) Restore(k KeptMembership, group netip.Addr, name string) {
	s.joinedOn = net.Interface{Index: k.Index, Name: k.Name}
	s.awaited = k.Awaited
	index := k.Index
	if k.Name == "" {
		index = unknownIndex
	}
	s.setScope(group, name, index)
}

// AllowSubstitute lets the next [Socket.Rejoin] follow the routes if the socket's interface is gone.
func (s *Socket) AllowSubstitute() { s.maySubstitute = true }
