package upstream

import (
	"iter"
	"net/netip"
)

// Leases yields each address of the backend, with the number of clients that use it or are connecting to it.
func (b *Backend) Leases() iter.Seq2[netip.AddrPort, int] {
	return func(yield func(netip.AddrPort, int) bool) {
		if b.pool == nil {
			return
		}
		for _, e := range b.endpoints() {
			if !yield(e.Addr, e.Leases()) {
				return
			}
		}
	}
}
