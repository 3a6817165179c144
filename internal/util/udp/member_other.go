//go:build !linux

package udp

import "net/netip"

// mayBeMember always reports true. Systems other than Linux list the groups of one interface cheaply, so they need no
// shortcut.
func (s *Socket) mayBeMember(int, netip.Addr) bool { return true }
