package front

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/transport"
)

// A connection from a proxy or another cluster member carries requests of many clients, each identified by forwarding
// headers. Until those are parsed, the TCP peer counts as the client.

// forgetClient restores the peer's own address, if the previous request named a forwarded client.
func (x *exchange) forgetClient() {
	if sender, isForwarded := transport.SenderOf(x.t); isForwarded {
		x.t, x.client = sender, netip.AddrPort{}
	}
}

// findClient sets the connection's client address from the forwarding headers of r. If the client has changed, it
// closes any backend connection reserved for the previous client, so that a backend login is never shared.
func (x *exchange) findClient(r *http1.Request) {
	if x.port.Forwarded != nil {
		x.t, x.client = x.port.Forwarded(x.t, r), netip.AddrPort{}
	}
	if c := x.companion; c != nil && c.client != x.remoteAddr().Addr() {
		x.companion = nil
		c.Close()
	}
}

// A companion is a resource reserved for one client, such as a backend connection authenticated by NTLM, together with
// that client's address.
type companion struct {
	loophttp.Companion
	client netip.Addr
}

// Attach ties the resource c to the client's connection, so that both are closed together. It closes the resource that
// c replaces.
func (rc *requestContext) Attach(c loophttp.Companion) {
	if former := rc.Attached(); former != nil && former != c {
		former.Close()
	}
	rc.x.companion = &companion{c, rc.x.remoteAddr().Addr()}
}

// Attached returns the resource, such as an authenticated backend connection, that Attach has tied to the client's
// connection, or nil.
func (rc *requestContext) Attached() loophttp.Companion {
	if rc.x.companion == nil {
		return nil
	}
	return rc.x.companion.Companion
}

// ClientOf returns the key for per-client limits: the IPv4 address of a, or its IPv6 /64 prefix.
func ClientOf(a netip.AddrPort) netip.Addr { return clientlimit.Subscriber(a.Addr()) }
