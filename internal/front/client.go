package front

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/transport"
)

// A connection from a proxy or another member carries the requests of many clients, and each head names its own. Until a
// head is parsed, its client is the peer of the connection.

// forgetClient restores the peer's own address, if the previous request named a forwarded client.
func (x *exchange) forgetClient() {
	if sender, isForwarded := transport.SenderOf(x.t); isForwarded {
		x.t, x.client = sender, netip.AddrPort{}
	}
}

// findClient sets the connection's client address from the forwarding headers of r. If the client has changed, it
// closes the previous client's companion, so that a backend login is never shared.
func (x *exchange) findClient(r *http1.Request) {
	if x.port.Forwarded != nil {
		x.t, x.client = x.port.Forwarded(x.t, r), netip.AddrPort{}
	}
	if c := x.companion; c != nil && c.client != x.remoteAddr().Addr() {
		x.companion = nil
		c.Close()
	}
}

// A companion is a [httpsite.Companion], such as a backend connection that is logged in, with the client that it serves.
type companion struct {
	httpsite.Companion
	client netip.Addr
}

func (v *visit) Attach(c httpsite.Companion) {
	if former := v.Attached(); former != nil && former != c {
		former.Close()
	}
	v.x.companion = &companion{c, v.x.remoteAddr().Addr()}
}

func (v *visit) Attached() httpsite.Companion {
	if v.x.companion == nil {
		return nil
	}
	return v.x.companion.Companion
}

// ClientOf is what counts as one client.
func ClientOf(a netip.AddrPort) netip.Addr { return clientlimit.Subscriber(a.Addr()) }
