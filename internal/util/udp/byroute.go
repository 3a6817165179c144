package udp

import (
	"cmp"
	"net"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// This file joins and leaves multicast groups on the interface that the routing table chooses. It avoids package x/net,
// which would use MCAST_JOIN_GROUP and MCAST_LEAVE_GROUP with the interface index 0. Only Linux accepts that; macOS and
// FreeBSD return EADDRNOTAVAIL.

func joinRouted(c *net.UDPConn, group netip.Addr) error {
	return setGroupOption(c, group, unix.IP_ADD_MEMBERSHIP, unix.IPV6_JOIN_GROUP)
}

func leaveRouted(c *net.UDPConn, group netip.Addr) error {
	return setGroupOption(c, group, unix.IP_DROP_MEMBERSHIP, unix.IPV6_LEAVE_GROUP)
}

// setGroupOption sets the option for the address family of group, without an interface.
func setGroupOption(c *net.UDPConn, group netip.Addr, ipv4Option, ipv6Option int) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var refusal error
	err = raw.Control(func(fd uintptr) {
		if group.Is4() {
			refusal = unix.SetsockoptIPMreq(int(fd), unix.IPPROTO_IP, ipv4Option, &unix.IPMreq{Multiaddr: group.As4()})
		} else {
			refusal = unix.SetsockoptIPv6Mreq(int(fd), unix.IPPROTO_IPV6, ipv6Option, &unix.IPv6Mreq{Multiaddr: group.As16()})
		}
	})
	return cmp.Or(err, os.NewSyscallError("setsockopt", refusal))
}
