// Package udp opens UDP sockets. It is the one place where a group is joined.
package udp

import (
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// room is for what comes while nobody reads, as during a reload, in bytes. The system may allow
// less: see net.core.rmem_max.
const room = 2 << 20

// Listen opens a socket at addr; [::] is for IPv4 too. If that is a group, the socket shares its port
// and joins on each of the interfaces, of which "" is the system's choice. It fails
// when none of them joins.
func Listen(addr netip.AddrPort, interfaces ...string) (*net.UDPConn, error) {
	network := "udp6"
	switch {
	case addr.Addr().Unmap().Is4():
		network = "udp4"
	case addr.Addr().IsUnspecified():
		network = "udp"
	}
	c, err := net.ListenUDP(network, net.UDPAddrFromAddrPort(addr))
	if err == nil {
		raw, _ := c.SyscallConn() // fails only for a nil conn
		_ = raw.Control(func(fd uintptr) { GrowBuffers(int(fd), room) })
	}
	if err != nil || !addr.Addr().IsMulticast() {
		return c, err
	}
	joined := false
	err = fmt.Errorf("group %s: no interface", addr.Addr())
	var host Host
	for _, name := range interfaces {
		if fault := join(&host, c, addr.Addr().Unmap(), name); fault != nil {
			err = fmt.Errorf("group %s on interface %q: %w", addr.Addr(), name, fault)
			continue
		}
		joined = true
	}
	if !joined {
		c.Close()
		return nil, err
	}
	return c, nil
}

func join(host *Host, c *net.UDPConn, group netip.Addr, name string) error {
	if name == "" {
		return joinRouted(c, group)
	}
	on, err := host.byName(name)
	if err != nil {
		return err
	}
	return membershipOf(c, group).JoinGroup(on, groupAddr(group))
}

func groupAddr(group netip.Addr) net.Addr { return &net.UDPAddr{IP: group.AsSlice()} }

type membership interface {
	JoinGroup(*net.Interface, net.Addr) error
	LeaveGroup(*net.Interface, net.Addr) error
}

func membershipOf(c *net.UDPConn, group netip.Addr) membership {
	if group.Is4() {
		return ipv4.NewPacketConn(c)
	}
	return ipv6.NewPacketConn(c)
}
