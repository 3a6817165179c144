package accept

import (
	"cmp"
	"log/slog"
	"maps"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

// A DryListener is a listening address for a [front.DryRun].
type DryListener struct {
	Addr     netip.AddrPort
	Secure   bool
	Verifier *conf.Service // the service that requires a client certificate in the TLS handshake, or nil
	Raw      *front.Route  // the route of a tcp, ssl or udp accept, which has no Port
	Port     *front.Port   // a copy of the real port that updates no counters and writes no log

	port *port
}

// PlainRefusal returns the response that a TLS listener sends to a plain HTTP request.
func PlainRefusal() []byte { return []byte(plainRefusal) }

// ListenerFor returns the listener at which a client of u would arrive, or nil. It does no DNS lookup: it picks the
// listener with the address in u, or else the one whose accepts match u best. The listener's port may differ from u's,
// as with tcp.bind.
func ListenerFor(ls *Listeners, u conf.URI) (best *DryListener) {
	ip, _ := u.Addr()
	direct, local := ls.socketFor(netip.AddrPortFrom(ip, uint16(u.Port)), u.Scheme == "udp")
	var bestFit []float64
	consider := func(k *socket, at netip.Addr, p *port, accepts []placed) {
		hasPort := slices.ContainsFunc(accepts, func(x placed) bool { return x.accept.URI.Port == u.Port })
		if (k.accept.URI.Scheme == "udp") != (u.Scheme == "udp") || !hasPort && int(k.addr.Port()) != u.Port {
			return
		}
		l := &DryListener{Addr: netip.AddrPortFrom(cmp.Or(at, k.addr.Addr()), k.addr.Port()), Secure: k.accept.TLS, Raw: k.raw, port: p}
		if k.accept.TLS && k.owner.AcceptOptions.TLS.RequiresCertificate() {
			l.Verifier = k.owner
		}
		matched := 0 // the length of the matching accept path
		if p != nil {
			if r, _ := p.routes.Route([]byte(u.Authority()), []byte(u.Path), resolve.KindWebSocket); r != nil {
				matched = len(r.Path)
			}
			l.Secure = l.Secure || p.Secure && u.Secure() // a proxy in front may terminate TLS
		}
		isDirect := ip.IsValid() && k == direct && p == k.portOf(netip.AddrPortFrom(local, 0))
		hasHost := slices.ContainsFunc(accepts, func(x placed) bool { return x.accept.URI.Authority() == u.Authority() })
		// Skip the listener if only one of the two addresses is loopback, since NAT could not lead from one to the
		// other.
		if ip.IsValid() && !isDirect && !hasHost && (ip.IsLoopback() || l.Addr.Addr().IsLoopback()) {
			return
		}
		fit := []float64{report.Number(isDirect), report.Number(l.Secure == u.Secure()), report.Number(hasHost), float64(matched), report.Number(l.Addr.Addr().Is4())}
		if slices.Compare(fit, bestFit) > 0 {
			best, bestFit = l, fit
		}
	}
	for _, k := range ls.sockets {
		if k.raw != nil {
			consider(k, netip.Addr{}, nil, []placed{{k.owner, k.accept}})
		}
		for _, at := range slices.SortedFunc(maps.Keys(k.ports), netip.Addr.Compare) {
			consider(k, at, k.ports[at], k.ports[at].placed)
		}
	}
	if best != nil && best.port != nil {
		best.Port = best.port.silentCopy()
	}
	return best
}

func (p *port) silentCopy() *front.Port {
	c := &port{proxies: p.proxies, filtersAddresses: p.filtersAddresses, vouchers: p.vouchers, log: slog.New(slog.DiscardHandler)}
	c.Secure, c.Head = p.Secure, p.Head
	c.Routes.Store(p.Routes.Load())
	if p.Forwarded != nil {
		c.Forwarded, c.Public = c.clientOf, c.publicOf
	}
	return &c.Port
}

// A Mismatch is the reason why a request is not routed to an accept. A lower value means a closer match.
type Mismatch int

// The values of Mismatch, from the closest match to the most distant.
const (
	Outranked Mismatch = iota
	OtherProtocol
	OtherPath
	OtherHost
	OtherListener
)

// Mismatch returns why the request t was not routed to the accept a, whose route is r. It routes t again with a as the
// only accept. l may be nil.
func (l *DryListener) Mismatch(s *conf.Service, a *conf.Accept, r *front.Route, t *resolve.Target[*front.Route]) Mismatch {
	if l == nil || l.port == nil || !l.port.isPlaced[placed{s, a}] {
		return OtherListener
	}
	alone, b := newRoutes(), bindingOf(a, r)
	alone.add(a.URI, b, l.port.Secure)
	misses := func(path []byte, kind resolve.Kind) bool {
		found, _ := alone.Route(t.Authority, path, kind)
		return found == nil
	}
	switch {
	case misses([]byte(b.path), b.kind):
		return OtherHost
	case misses(t.Path, b.kind):
		return OtherPath
	case misses(t.Path, resolve.KindHTTP) && !t.IsHandshake:
		return OtherProtocol
	}
	return Outranked
}
