package udp

import (
	"errors"
	"net/netip"
	"strconv"

	"golang.org/x/sys/unix"
)

// A Flow has the two ends of a datagram. The zone of an address is the index of an interface.
type Flow struct {
	Remote netip.AddrPort
	// Local is the address of this host that a datagram was sent to, and from which a reply must leave. It is zero if the
	// system is to choose: for a multicast or broadcast datagram, on a socket with one address, and on systems but Linux.
	Local netip.Addr
}

// A packetInfo is what the kernel reports about the arrival of a datagram. What it does not report is zero.
type packetInfo struct {
	destination netip.Addr // in the IP header
	local       netip.Addr // see Flow.Local
	index       int        // of the interface
}

// Send sends one datagram without waiting. If the local address cannot be used, such as a floating one that has moved to
// another host, the system chooses one. Safe for any goroutine.
func (s *Socket) Send(data []byte, f Flow) error {
	var fault error
	err := s.raw.Write(func(fd uintptr) bool {
		fault = send(int(fd), data, f)
		return true
	})
	return errors.Join(err, fault)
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
	index, _ := strconv.Atoi(a.Zone()) // This package has written it.
	return uint32(index)
}
