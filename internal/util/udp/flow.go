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

// receiveFlow reads one datagram into buf, or fails with EAGAIN. control is scratch space. f is zero for a datagram that
// is outside the scope.
func receiveFlow(fd int, buf, control []byte, scope *groupScope) (n int, f Flow, err error) {
	n, controlLen, from, err := receiveMessage(fd, buf, control)
	for errors.Is(err, unix.EINTR) {
		n, controlLen, from, err = receiveMessage(fd, buf, control)
	}
	if err != nil {
		return 0, f, err
	}
	if p := parsePacketInfo(control[:controlLen]); scope.admits(p) {
		f = Flow{Remote: from, Local: p.local}
	}
	return n, f, nil
}

// addrInZone returns an IPv6 address with the zone of the interface index, or without a zone if index is 0.
func addrInZone(ip [16]byte, index uint32) netip.Addr {
	if index == 0 {
		return netip.AddrFrom16(ip)
	}
	return netip.AddrFrom16(ip).WithZone(strconv.Itoa(int(index)))
}

func zoneIndex(a netip.Addr) uint32 {
	if a.Zone() == "" {
		return 0
	}
	index, _ := strconv.Atoi(a.Zone()) // Zones in a Flow are always numeric.
	return uint32(index)
}
