package udp

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
)

// Rejoin joins the multicast group again if the socket's membership has ended because its interface was removed. It
// leaves an intact membership alone, so that no datagram is lost, and does nothing for a unicast address.
//
// name is the configured interface. If it is empty, the socket stays on the interface on which it first joined, even if
// the routing table changes. While that interface is missing, the first call after [Duplicate] or
// [Socket.AllowSubstitute] chooses a substitute from the routing table. Calls must not run concurrently.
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

// renew joins group on the named interface, or else on the socket's original one, unless the socket is already a member
// there. isJoined says whether the socket has a membership now.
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
	if isJoined && (on == nil || on.Index == s.joinedOn.Index) { // A renamed interface keeps its memberships.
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

// isMember reports whether this socket, rather than another program, has joined group on the given interface. It tests
// that by joining, which fails for a member.
func (s *Socket) isMember(host *Host, on *net.Interface, group netip.Addr) bool {
	if !s.mayBeMember(on.Index, group) || !host.mayHaveGroup(on, group) {
		return false
	}
	m := membershipOf(s.UDPConn, group)
	if err := m.JoinGroup(on, groupAddr(group)); err != nil {
		// For IPv6, FreeBSD returns EINVAL to a member. FreeBSD and macOS also refuse an interface without multicast,
		// so not every error means membership.
		return errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EINVAL)
	}
	_ = m.LeaveGroup(on, groupAddr(group)) // Undo the test join.
	return false
}

// leave drops the socket's membership of group, but remembers the name of its interface.
func (s *Socket) leave(group netip.Addr) {
	if s.joinedOn.Index == 0 {
		return
	}
	// Linux counts a membership on a removed interface against its limit of 20. Other systems have already dropped it.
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

// joinByRoute joins group on the interface that the routing table chooses, as [Listen] does.
func (s *Socket) joinByRoute(group netip.Addr) error {
	_ = leaveRouted(s.UDPConn, group) // For IPv6, a stale membership would make the join fail.
	if err := joinRouted(s.UDPConn, group); err != nil {
		return fmt.Errorf("group %s: %w", group, err)
	}
	_ = s.findMembership(new(Host), group) // If this fails, the next Rejoin finds the interface.
	return nil
}
