package upstream

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// lookupInherited is Lookup for the peer of a connection that an earlier process has dialed. The kernel knows a Unix
// socket only by the name that its server has bound, which may be relative, or a path in the server's container.
func (p *Pool) lookupInherited(uri string, peer netip.AddrPort) *Endpoint {
	if b := p.backendAt(uri); b != nil && unixsock.Is(peer) {
		if own := b.endpoints(); len(own) == 1 && unixsock.Is(own[0].Addr) {
			return own[0]
		}
	}
	return p.Lookup(uri, peer)
}
