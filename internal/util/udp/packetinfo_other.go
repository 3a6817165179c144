//go:build !linux

package udp

import "net/netip"

// On these systems, the kernel matches a datagram with the socket's own memberships, and chooses the source of a reply.

func (s *Socket) requestPacketInfo()                {}
func (s *Socket) refuseOtherMemberships(netip.Addr) {}
func parsePacketInfo([]byte) packetInfo             { return packetInfo{} }
func sourceControl(netip.Addr) []byte               { return nil }
