package udp

import (
	"errors"
	"net/netip"
	"strconv"

	"golang.org/x/sys/unix"
)

// A Flow holds the remote and the local address of a datagram. An IPv6 zone in either is a numeric interface index.
type Flow struct {
	Remote netip.AddrPort
	// Local is the address of this host to which the datagram was sent, and which a reply must have as its source. It
	// is zero if the system should choose the source: for a multicast or broadcast datagram, on a socket bound to one
	// address, and on systems other than Linux.
	Local netip.Addr
}

// A packetInfo holds the kernel's IP_PKTINFO or IPV6_PKTINFO data for a received datagram. Fields that the kernel does
// not report are zero.
type packetInfo struct {
	destination netip.Addr // destination is the destination address in the IP header.
	local       netip.Addr // local is the source address for a reply. See Flow.Local.
	index       int        // index identifies the interface on which the datagram arrived.
}

// Send sends one datagram without blocking. If f.Local cannot be used as the source, such as a floating IP that has
// moved to another host, the system chooses the source. Send is safe for any goroutine.
func (s *Socket) Send(data []byte, f Flow) error {
	var sendErr error
	err := s.raw.Write(func(fd uintptr) bool {
		sendErr = send(int(fd), data, f)
		return true
	})
	return errors.Join(err, sendErr)
}

func send(fd int, data []byte, f Flow) error {
	to := sockaddr(f.Remote)
	if f.Local.IsValid() {
		err := unix.Sendmsg(fd, data, sourceControl(f.Local), to, unix.MSG_DONTWAIT)
		if err == nil || errors.Is(err, unix.EAGAIN) {
			return err
		}
	}
	return unix.Sendto(fd, data, unix.MSG_DONTWAIT, to)
}

func sockaddr(a netip.AddrPort) unix.Sockaddr {
	ip, port := a.Addr(), int(a.Port())
	if ip.Is4() {
		return &unix.SockaddrInet4{Port: port, Addr: ip.As4()}
	}
	return &unix.SockaddrInet6{Port: port, Addr: ip.As16(), ZoneId: zoneIndex(ip)}
}

func zoneIndex(a netip.Addr) uint32 {
	if a.Zone() == "" {
		return 0
	}
	index, _ := strconv.Atoi(a.Zone()) // Zones in a Flow are always numeric.
	return uint32(index)
}
