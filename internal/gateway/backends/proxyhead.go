package backends

import (
	"context"
	"net"
	"net/netip"

	"github.com/pires/go-proxyproto"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
	"github.com/kzfast/kzfast/internal/session"
)

// userTLV is the type of the user's name in the heads that we send: one of those for
// applications (PROXY protocol §2.2.7) that no large cloud uses for something else.
const userTLV proxyproto.PP2Type = 0xE1

// ProxyHead is the head that tells a back end who the client is; nil when the name does not fit.
func ProxyHead(client netip.AddrPort, o *session.Request) []byte {
	var local netip.AddrPort
	if o.Client != nil {
		local = o.Client.LocalAddr()
	}
	return headFor(client, local, o.Principal)
}

// RequestHead is [ProxyHead] for the HTTP request with that context, or for a probe.
func RequestHead(ctx context.Context) []byte {
	if client, ok := httpadapter.ClientOf(ctx); ok {
		return headFor(client.Addr, client.Local, client.User)
	}
	return ownHead()
}

func headFor(client, local netip.AddrPort, user string) []byte {
	// A datagram and a request over HTTP/2 have none. That of a pipe would make a head for IPv6 of any.
	if !local.IsValid() || engine.PipeName(local) != "" {
		local = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
		if !client.Addr().Unmap().Is4() {
			local = netip.AddrPortFrom(netip.IPv6Unspecified(), 0)
		}
	}
	h := proxyproto.HeaderProxyFromAddrs(2, net.TCPAddrFromAddrPort(client), net.TCPAddrFromAddrPort(local))
	if user != "" {
		if err := h.SetTLVs([]proxyproto.TLV{{Type: userTLV, Value: []byte(user)}}); err != nil {
			return nil
		}
	}
	head, err := h.Format()
	if err != nil {
		return nil
	}
	return head
}

// ownHead is the head of a connection without a client, such as a probe.
func ownHead() []byte {
	head, _ := proxyproto.HeaderProxyFromAddrs(2, nil, nil).Format() // without addresses nothing can be wrong
	return head
}
