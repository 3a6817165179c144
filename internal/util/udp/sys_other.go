//go:build !linux

package udp

import (
	"net/netip"

	"golang.org/x/sys/unix"
)

// Read reads one datagram from the connected socket fd, or fails with EAGAIN. p must not be empty.
func Read(fd int, p []byte) (int, error) { return unix.Read(fd, p) }

// Write sends p as one datagram on the connected socket fd, without blocking.
func Write(fd int, p []byte) error {
	_, err := unix.Write(fd, p)
	return err
}

// receiveMessage reads one datagram into p and its control messages into control, or fails with EAGAIN.
func receiveMessage(fd int, p, control []byte) (n, controlLen int, from netip.AddrPort, err error) {
	n, controlLen, _, sender, err := unix.Recvmsg(fd, p, control, unix.MSG_DONTWAIT)
	switch a := sender.(type) {
	case *unix.SockaddrInet4:
		from = netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		from = netip.AddrPortFrom(addrInZone(a.Addr, a.ZoneId), uint16(a.Port))
	}
	return n, controlLen, from, err
}

// sendMessage sends p as one datagram, without blocking. control may be empty.
func sendMessage(fd int, p, control []byte, to netip.AddrPort) error {
	return unix.Sendmsg(fd, p, control, sockaddr(to), unix.MSG_DONTWAIT)
}

func sockaddr(a netip.AddrPort) unix.Sockaddr {
	ip, port := a.Addr(), int(a.Port())
	if ip.Is4() {
		return &unix.SockaddrInet4{Port: port, Addr: ip.As4()}
	}
	return &unix.SockaddrInet6{Port: port, Addr: ip.As16(), ZoneId: zoneIndex(ip)}
}
