package clientlimit

import "net/netip"

// Subscriber returns the address that identifies a client where no option sets a prefix length: an IPv4 address itself,
// or the /64 network of an IPv6 address, which one subscriber usually gets. The zero address is returned unchanged.
func Subscriber(a netip.Addr) netip.Addr {
	a = a.Unmap().WithZone("")
	if a.Is6() {
		p, _ := a.Prefix(64)
		return p.Addr()
	}
	return a
}
