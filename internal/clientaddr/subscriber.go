// Package clientaddr tells apart those who share a gateway fairly: who has a whole network of addresses gets no
// more than who has one.
package clientaddr

import "net/netip"

// Of is what counts as one client: an IPv4 address, or the /64 that is given to one subscriber. The zero
// address stays as it is.
func Of(a netip.Addr) netip.Addr {
	a = a.Unmap().WithZone("")
	if a.Is6() {
		p, _ := a.Prefix(64)
		return p.Addr()
	}
	return a
}
