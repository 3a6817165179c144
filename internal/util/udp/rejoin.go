package udp

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
)

// Rejoin renews the socket's membership of group if it has ended with its interface. It leaves a membership that stands
// alone, so that no datagram is lost, and does nothing for a unicast address. Without the name of an interface, the socket
// stays with the one on which it has joined, wherever the routes lead later. While that is gone, the first call after [Duplicate]
// or [Socket.AllowSubstitute] lets the routes choose a substitute. Calls must not overlap.
func (s *Socket) Rejoin(host *Host, group netip.Addr, name string) error {
	group = group.Unmap()
	if !group.IsMulticast() {
		return nil
	}
	err := s.findMembership(host, group)
	isJoined := err == nil
	if !isJoined && !errors.Is(err, errNoInterface) {
		return fmt.Errorf("group %s: %w", group, err)
	}
	err = s.renew(host, group, name, isJoined)
	s.setScope(group, name, s.joinedOn.Index)
	return err
}

// renew moves the membership to the interface on which it belongs.
func (s *Socket) renew(host *Host, group netip.Addr, name string, isJoined bool) error {
	if !isJoined {
		s.leave(group)
	}
	maySubstitute := s.maySubstitute && name == ""
	s.maySubstitute = false
	name = cmp.Or(name, s.awaited, s.joinedOn.Name)
	if name == "" {
		return s.joinByRoute(group)
	}
	on, err := host.byName(name)
	if isJoined && (on == nil || on.Index == s.joinedOn.Index) { // a renamed interface keeps its members
		return nil
	}
	if err == nil {
		err = s.moveTo(on, group)
	} else if maySubstitute && s.joinByRoute(group) == nil {
		s.awaited, err = name, nil
	}
	if err != nil {
		return fmt.Errorf("group %s on interface %q: %w", group, name, err)
	}
	return nil
}

// findMembership records the interface on which the socket is a member of group, or returns errNoInterface.
func (s *Socket) findMembership(host *Host, group netip.Addr) error {
	on, err := host.find(func(i net.Interface) bool {
		return (s.joinedOn.Index == 0 || s.joinedOn.Index == i.Index) && s.isMember(host, &i, group)
	})
	if err == nil {
		s.joinedOn = *on
	}
	return err
}

// isMember tells the socket's own membership from those of other programs: only a member cannot join again.
func (s *Socket) isMember(host *Host, on *net.Interface, group netip.Addr) bool {
	if !s.mayBeMember(on.Index, group) || !host.mayHaveGroup(on, group) {
		return false
	}
	m := membershipOf(s.UDPConn, group)
	if err := m.JoinGroup(on, groupAddr(group)); err != nil {
		// In IPv6, FreeBSD tells a member EINVAL. It and macOS also refuse an interface that cannot multicast.
		return errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EINVAL)
	}
	_ = m.LeaveGroup(on, groupAddr(group)) // it has just joined
	return false
}

// leave ends the membership, and remembers the name of its interface.
func (s *Socket) leave(group netip.Addr) {
	if s.joinedOn.Index == 0 {
		return
	}
	// Linux counts a dead membership against a limit of 20. Other systems have dropped it.
	_ = membershipOf(s.UDPConn, group).LeaveGroup(&s.joinedOn, groupAddr(group))
	s.joinedOn.Index = 0
}

func (s *Socket) moveTo(on *net.Interface, group netip.Addr) error {
	s.leave(group)
	err := membershipOf(s.UDPConn, group).JoinGroup(on, groupAddr(group))
	if err != nil && !errors.Is(err, syscall.EADDRINUSE) {
		return err
	}
	s.joinedOn, s.awaited = *on, ""
	return nil
}

// joinByRoute joins as [Listen] does.
func (s *Socket) joinByRoute(group netip.Addr) error {
	_ = leaveRouted(s.UDPConn, group) // in IPv6, a dead membership would prevent this one
	if err := joinRouted(s.UDPConn, group); err != nil {
		return fmt.Errorf("group %s: %w", group, err)
	}
	_ = s.findMembership(new(Host), group) // or the next Rejoin does
	return nil
}
