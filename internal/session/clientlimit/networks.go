package clientlimit

import (
	"cmp"
	"net/netip"
	"slices"
)

// Networks are the allowed and denied networks of a service. They find the longest prefix that contains an address,
// with one lookup for each prefix length in use. The zero value denies nobody.
type Networks struct {
	verdicts map[netip.Prefix]Option // None for an allowed network, Deny for a denied one
	v4, v6   []int                   // the prefix lengths in use, longest first
	unlisted Option
}

// UnknownAddr is the address of a client whose proxy has not identified it unambiguously. Any allow or deny list
// rejects it. No real peer has this address.
var UnknownAddr = netip.AddrFrom4([4]byte{255, 255, 255, 255})

// NewNetworks builds the index for the given allowed and denied networks.
func NewNetworks(allow, deny []netip.Prefix) Networks {
	n := Networks{verdicts: make(map[netip.Prefix]Option)}
	if len(allow) > 0 {
		n.unlisted = Allow
	}
	n.add(allow, None)
	n.add(deny, Deny)
	for _, lengths := range [][]int{n.v4, n.v6} {
		slices.Sort(lengths)
		slices.Reverse(lengths)
	}
	return n
}

func (n *Networks) add(list []netip.Prefix, verdict Option) {
	for _, p := range list {
		n.verdicts[p.Masked()] = verdict
		lengths := &n.v6
		if p.Addr().Is4() {
			lengths = &n.v4
		}
		if !slices.Contains(*lengths, p.Bits()) {
			*lengths = append(*lengths, p.Bits())
		}
	}
}

// Denies returns the option that rejects addr, or None if addr is allowed. The most specific network decides, and Deny
// wins a tie. An address in neither list, or a peer without an IP address, is rejected only if there is an allow list.
func (n *Networks) Denies(addr netip.Addr) Option {
	addr, isIP := canonical(addr)
	if !isIP {
		return n.unlisted
	}
	if addr == UnknownAddr && len(n.verdicts) > 0 {
		return cmp.Or(n.unlisted, Deny)
	}
	lengths := n.v6
	if addr.Is4() {
		lengths = n.v4
	}
	for _, bits := range lengths {
		p, _ := addr.Prefix(bits) // cannot fail, because the lengths match the address family
		if verdict, listed := n.verdicts[p]; listed {
			return verdict
		}
	}
	return n.unlisted
}

// Denies is [Networks.Denies] for the networks of l, which may be nil.
func (l *Limits) Denies(addr netip.Addr) Option {
	if l == nil {
		return None
	}
	return l.networks.Denies(addr)
}
