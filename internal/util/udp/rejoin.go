package udp

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
)

// Rejoin renews the socket's membership of group if it has ended with its interface. It leaves a membership that stands
// alone, so that no datagram is lost, and does nothing for a unicast address. Without the name of an interface, the socket
// stays with the one that has the group at the first call, wherever the routes lead later. Calls must not overlap.
func (s *Socket) Rejoin(group netip.Addr, name string) error {
	if group = group.Unmap(); !group.IsMulticast() {
		return nil
	}
	if name = cmp.Or(name, s.joinedOn.Name, interfaceIn(group)); name == "" {
		if err := join(s.UDPConn, group, ""); err != nil && !errors.Is(err, syscall.EADDRINUSE) {
			return fmt.Errorf("group %s: %w", group, err)
		}
		if name = interfaceIn(group); name == "" { // the system does not tell
			return nil
		}
	}
	on, err := net.InterfaceByName(name)
	if err != nil {
		return fmt.Errorf("group %s on interface %q: %w", group, name, err)
	}
	if isIn(on, group) && (s.joinedOn.Index == 0 || s.joinedOn.Index == on.Index) {
		s.joinedOn = *on
		return nil
	}
	if s.joinedOn.Index != 0 {
		// Linux counts the dead membership against a limit of 20. Other systems have dropped it.
		_ = membershipOf(s.UDPConn, group).LeaveGroup(&s.joinedOn, &net.UDPAddr{IP: group.AsSlice()})
	}
	if err := join(s.UDPConn, group, name); err != nil && !errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("group %s on interface %q: %w", group, name, err)
	}
	s.joinedOn = *on
	return nil
}

// interfaceIn returns the name of an interface that is a member of group, or "".
func interfaceIn(group netip.Addr) string {
	all, _ := net.Interfaces()
	for i := range all {
		if isIn(&all[i], group) {
			return all[i].Name
		}
	}
	return ""
}

func isIn(i *net.Interface, group netip.Addr) bool {
	groups, _ := i.MulticastAddrs()
	return slices.ContainsFunc(groups, func(a net.Addr) bool { return a.String() == group.WithZone("").String() })
}
