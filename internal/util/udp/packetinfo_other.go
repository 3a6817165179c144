//go:build !linux

package udp

import (
	"net/netip"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// Systems other than Linux need only the destination of a datagram: the kernel delivers only the groups that the socket
// itself has joined, and chooses the source address of a reply.

func (s *Socket) disableMulticastAll(netip.Addr) {}
func sourceControl(netip.Addr) []byte            { return nil }

// requestPacketInfo asks the kernel to report the destination address of each datagram. It ignores errors, because a
// socket has the options of only one family.
func (s *Socket) requestPacketInfo() {
	_ = ipv4.NewPacketConn(s.UDPConn).SetControlMessage(ipv4.FlagDst, true)
	_ = ipv6.NewPacketConn(s.UDPConn).SetControlMessage(ipv6.FlagDst, true)
}

// parsePacketInfo parses the control messages of a datagram.
func parsePacketInfo(control []byte) (p packetInfo) {
	if m := new(ipv4.ControlMessage); m.Parse(control) == nil && m.Dst != nil {
		p.destination, _ = netip.AddrFromSlice(m.Dst.To4())
	} else if m := new(ipv6.ControlMessage); m.Parse(control) == nil {
		p.destination, _ = netip.AddrFromSlice(m.Dst)
	}
	return p
}
