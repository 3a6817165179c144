package clientlimit

import "net/netip"

// Subscriber is what counts as one client where no option says so: an IPv4 address, or the /64 that is given to one
// subscriber. The zero address stays as it is.
func Subscriber(a netip.Addr) netip.Addr {
	a = a.Unmap().WithZone("")
	if a.Is6() {
		p, _ := a.Prefix(64)
		return p.Addr()
	}
	return a
}
