package accept

import (
	"net/netip"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// A Reassessment tells a reload how the new listeners would treat a client that connected to the old ones.
type Reassessment struct{ *Listeners }

// RoutesOf returns the route that the request of c would match now, and the owners whose rules would also apply to it.
// Both are nil if c has no request target. own is the route that takes over c, or nil.
func (ls Reassessment) RoutesOf(c session.Session, own *front.Route) (found *front.Route, owners []*front.Route) {
	target, kind := front.TargetOf(c)
	if target == "" {
		return nil, nil
	}
	p := ls.anyPortOf[own] // a fallback for emulated WebSockets, which have no connection between requests
	if t := c.Connection(); t != nil {
		_, p = ls.portAt(t.LocalAddr())
	}
	if p == nil {
		return nil, nil
	}
	return p.Routes.Load().Reroute(target, kind, own)
}

// OwnerFinder returns the function for [session.Worker].FindOwners. routeOf maps a session route to the front route
// that embeds it.
func (ls Reassessment) OwnerFinder(routeOf func(*session.Route) *front.Route) func(session.Session, *session.Route) []*session.Route {
	if !ls.mayHaveOwners {
		return nil
	}
	return func(c session.Session, r *session.Route) (list []*session.Route) {
		_, owners := ls.RoutesOf(c, routeOf(r))
		for _, o := range owners {
			list = append(list, &o.Route)
		}
		return list
	}
}

// AddressOf returns the client address that applies to c under the new configuration. It is the proxy's address if c
// came through a proxy that is no longer trusted.
func (ls Reassessment) AddressOf(c session.Session) netip.AddrPort {
	if t := c.Connection(); t != nil {
		if proxy, ok := ls.untrustedProxy(t); ok {
			return proxy
		}
	}
	return c.RemoteAddr()
}

// untrustedProxy returns the nearest proxy that reported the client's address on t and that ls does not trust.
func (ls Reassessment) untrustedProxy(t session.Transport) (proxy netip.AddrPort, found bool) {
	peer := t.Peer()
	if peer.Via == nil {
		return proxy, false
	}
	if proxy, found = ls.untrustedProxy(peer.Via); found || peer.Source != transport.Header && peer.Source != transport.Preamble {
		return proxy, found
	}
	proxy = peer.Via.RemoteAddr()
	switch k, p := ls.portAt(t.LocalAddr()); {
	case peer.Source == transport.Header:
		return proxy, p != nil && !p.proxies.trust(proxy.Addr())
	case k != nil && engine.PipeName(k.addr) == "":
		// A tunnel always reports its clients' addresses, regardless of trusted proxies.
		o := &k.owner.AcceptOptions
		return proxy, !o.ProxyProtocol || !proxies(o.TrustedProxies).trust(proxy.Addr())
	}
	return proxy, false
}

// portAt returns the socket and the port that serve a local address. Either may be nil.
func (ls Reassessment) portAt(local netip.AddrPort) (*socket, *port) {
	k, _ := ls.socketFor(netip.AddrPortFrom(local.Addr().Unmap(), local.Port()), false)
	if k == nil {
		return nil, nil
	}
	return k, k.portOf(local)
}
