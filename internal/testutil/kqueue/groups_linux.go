package kqueue

import (
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// A Membership joins and leaves multicast groups with MCAST_JOIN_GROUP and MCAST_LEAVE_GROUP, as package x/net does.
type Membership interface {
	JoinGroup(*net.Interface, net.Addr) error
	LeaveGroup(*net.Interface, net.Addr) error
}

// Groups returns m with the refusals of macOS and FreeBSD; see inp_join_group in their in_mcast.c. They have no interface
// with the index 0, for which Linux follows the routes, and join only on interfaces that can multicast.
func Groups(m Membership) Membership { return groups{m} }

type groups struct{ linux Membership }

var errNoInterface = os.NewSyscallError("setsockopt", unix.EADDRNOTAVAIL)

func (g groups) JoinGroup(on *net.Interface, group net.Addr) error {
	const canMulticast = net.FlagMulticast | net.FlagLoopback // their loopback interface can, though Linux's lacks the flag
	if on == nil || on.Index == 0 || on.Flags&canMulticast == 0 {
		return errNoInterface
	}
	return g.linux.JoinGroup(on, group)
}

func (g groups) LeaveGroup(on *net.Interface, group net.Addr) error {
	if on == nil || on.Index == 0 {
		return errNoInterface
	}
	return g.linux.LeaveGroup(on, group)
}
