package front

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/transport"
)

// A connection from a proxy or another member carries the requests of many clients, and each head names its own. Until a
// head is parsed, its client is the peer of the connection.

// forgetClient drops the client that the previous head has named.
func (x *exchange) forgetClient() {
	if p := x.t.Peer(); p.NamedBy == transport.Header || p.NamedBy == transport.Member {
		x.t, x.client = p.Via, netip.AddrPort{}
	}
}

// findClient gives the connection the address of the client of r.
func (x *exchange) findClient(r *http1.Request) {
	if x.port.Forwarded != nil {
		x.t, x.client = x.port.Forwarded(x.t, r), netip.AddrPort{}
	}
}
