package udp

import (
	"net/netip"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// requestPacketInfo has the kernel report the destination of each datagram. An IPv6 socket may receive IPv4 too.
func (s *Socket) requestPacketInfo() {
	s.setOption(unix.IPPROTO_IP, unix.IP_PKTINFO, 1)
	s.setOption(unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1)
}

// refuseOtherMemberships saves the work of reading datagrams that the socket's [groupScope] would drop.
func (s *Socket) refuseOtherMemberships(group netip.Addr) {
	if group.Is4() {
		s.setOption(unix.IPPROTO_IP, unix.IP_MULTICAST_ALL, 0)
	} else {
		s.setOption(unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_ALL, 0)
	}
}

// setOption ignores errors: an IPv4 socket has no IPv6 options, and Linux before 4.20 has no IPV6_MULTICAST_ALL.
func (s *Socket) setOption(level, name, value int) {
	_ = s.raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), level, name, value) })
}

// parsePacketInfo reads the control messages of a datagram. An IPv4 datagram on an IPv6 socket has both kinds, of which
// only IP_PKTINFO tells a broadcast address from one of this host.
func parsePacketInfo(control []byte) (p packetInfo) {
	for len(control) >= unix.SizeofCmsghdr {
		h, data, rest, err := unix.ParseOneSocketControlMessage(control)
		switch {
		case err != nil:
			return p
		case h.Level == unix.IPPROTO_IP && h.Type == unix.IP_PKTINFO && len(data) >= unix.SizeofInet4Pktinfo:
			return packetInfo4((*unix.Inet4Pktinfo)(unsafe.Pointer(&data[0])))
		case h.Level == unix.IPPROTO_IPV6 && h.Type == unix.IPV6_PKTINFO && len(data) >= unix.SizeofInet6Pktinfo:
			p = packetInfo6((*unix.Inet6Pktinfo)(unsafe.Pointer(&data[0])))
		}
		control = rest
	}
	return p
}

// packetInfo4 finds only the destination if the datagram was queued before IP_PKTINFO was set.
func packetInfo4(info *unix.Inet4Pktinfo) packetInfo {
	p := packetInfo{destination: netip.AddrFrom4(info.Addr), index: int(info.Ifindex)}
	if info.Spec_dst == info.Addr { // They differ for a multicast or broadcast datagram.
		p.local = p.destination
	}
	return p
}

func packetInfo6(info *unix.Inet6Pktinfo) packetInfo {
	p := packetInfo{destination: netip.AddrFrom16(info.Addr), index: int(info.Ifindex)}
	switch {
	case p.destination.IsLinkLocalUnicast():
		p.local = p.destination.WithZone(strconv.Itoa(p.index))
	case !p.destination.IsMulticast():
		p.local = p.destination
	}
	return p
}

// sourceControl returns the control message that sends a datagram from local. Unless that has a zone, the routes choose
// the interface, which need not be the one on which the request arrived.
func sourceControl(local netip.Addr) []byte {
	if local.Is4() {
		return unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: local.As4()})
	}
	return unix.PktInfo6(&unix.Inet6Pktinfo{Addr: local.As16(), Ifindex: zoneIndex(local)})
}
