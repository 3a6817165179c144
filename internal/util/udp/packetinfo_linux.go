package udp

import (
	"net/netip"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// requestPacketInfo asks the kernel to report the destination address of each datagram. It sets the options of both
// families, because an IPv6 socket may receive IPv4 too.
func (s *Socket) requestPacketInfo() {
	s.setOption(unix.IPPROTO_IP, unix.IP_PKTINFO, 1)
	s.setOption(unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1)
}

// disableMulticastAll tells the kernel not to deliver datagrams of groups that only other sockets have joined. That
// saves reading datagrams which the socket's [groupScope] would drop.
func (s *Socket) disableMulticastAll(group netip.Addr) {
	if group.Is4() {
		s.setOption(unix.IPPROTO_IP, unix.IP_MULTICAST_ALL, 0)
	} else {
		s.setOption(unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_ALL, 0)
	}
}

// setOption sets a socket option. It ignores errors, because an IPv4 socket has no IPv6 options, and Linux before 4.20
// has no IPV6_MULTICAST_ALL.
func (s *Socket) setOption(level, name, value int) {
	_ = s.raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), level, name, value) })
}

// parsePacketInfo parses the control messages of a datagram. An IPv4 datagram on an IPv6 socket has both IP_PKTINFO and
// IPV6_PKTINFO. IP_PKTINFO is preferred, because only it distinguishes a broadcast address from a local one.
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

// packetInfo4 converts an IP_PKTINFO message. Only the destination is set if the datagram was queued before the option
// was turned on.
func packetInfo4(info *unix.Inet4Pktinfo) packetInfo {
	p := packetInfo{destination: netip.AddrFrom4(info.Addr), index: int(info.Ifindex)}
	if info.Spec_dst == info.Addr { // The two addresses differ for a multicast or broadcast datagram.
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

// sourceControl returns the control message that makes local the source address of a datagram. Unless local has a zone,
// the routing table chooses the interface, which may differ from the one on which the request arrived.
func sourceControl(local netip.Addr) []byte {
	if local.Is4() {
		return unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: local.As4()})
	}
	return unix.PktInfo6(&unix.Inet6Pktinfo{Addr: local.As16(), Ifindex: zoneIndex(local)})
}
