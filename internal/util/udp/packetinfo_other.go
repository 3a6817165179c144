//go:build !linux

package udp

import "net/netip"

// Systems other than Linux need no packet info: the kernel delivers only the groups that the socket itself has joined,
// and chooses the source address of a reply.

func (s *Socket) requestPacketInfo()             {}
func (s *Socket) disableMulticastAll(netip.Addr) {}
func parsePacketInfo([]byte) packetInfo          { return packetInfo{} }
func sourceControl(netip.Addr) []byte            { return nil }
