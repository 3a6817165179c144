//go:build !linux

package udp

import "net/netip"

// mayBeMember rules nothing out. These systems list the groups of one interface cheaply.
func (s *Socket) mayBeMember(int, netip.Addr) bool { return true }
