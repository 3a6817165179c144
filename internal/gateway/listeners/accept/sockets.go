package accept

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/h2server"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/gateway/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A socket is one listening address. A wildcard address also carries the
// routes of accepts bound to single addresses of the same port; which of them
// a connection may use is decided by the address it came to.
type socket struct {
	addr      netip.AddrPort
	reusePort bool
	required  bool                 // a service on it lacks kz:bind.optional
	ipv6Only  bool                 // [::] beside 0.0.0.0, as accepts name the port alone
	ports     map[netip.Addr]*port // key: local address; the zero Addr for all others
	owner     *conf.Service        // the first service bound here, for error texts
	accept    *conf.Accept
	raw       *front.Route       // a tcp, ssl or udp accept has the socket to itself
	shaker    *engine.Handshaker // nil: plain, or TLS ends in front of us
	meets     bool               // it has a meeting place
	asks      bool               // a meeting place on it takes certificates, whatever its other accepts do
	caFiles   []string           // of the accepts that ask for client certificates
	hasAdmin  bool               // it serves the Command Center
	udp       bool
	listener  *engine.Listener
	datagrams *datagrams.Socket // instead, for udp
	inherited *datagrams.Socket // what datagrams will be, if a reload has left it open
	counts    *socketCounts
	shut      bool           // closed while it is withdrawn; guarded by listeners.binding
	routes    []*front.Route // those that are reached by HTTP
	retired   atomic.Bool    // a shutdown has closed it for good
}

// kind is the transport that clients speak to k.
func (k *socket) kind() string {
	switch {
	case k.udp:
		return "udp"
	case engine.PipeName(k.addr) != "":
		return "pipe"
	case k.shaker != nil:
		return "tls"
	}
	return "tcp"
}

// A port is the session side of a socket address with the routes of one
// generation.
type port struct {
	front.Port
	tls     bool // ends here
	proxies proxies
	// filtersAddresses is set behind trusted proxies when any service has kz:client.allow or kz:client.deny.
	filtersAddresses bool

	log          *slog.Logger
	ignoredHosts throttle.Throttle // by service

	vouchers login.Vouchers
	pages    bool // some services are HTTP services
	grpc     bool // some services have gRPC backends
	h2c      bool // some services have kz:http2.cleartext
	routes   *routes
	paths    acceptPaths
	policies policyFiles
	http2    *h2server.Options
	placed   []placed
	isPlaced map[placed]bool
	keep     time.Duration // the longest http.keepalive.timeout of its HTTP services
}

// widen makes room for the requests of one more service. Whose request it is
// shows only when its head has been read, so the most generous one counts.
func (p *port) widen(o *conf.AcceptOptions, http, idle bool) {
	p.Head.MaxBytes = max(p.Head.MaxBytes, int(o.HeaderMax))
	p.Head.MaxTarget = max(p.Head.MaxTarget, int(o.URIMax))
	p.Head.ObsFold = p.Head.ObsFold || o.ObsFold
	if idle {
		p.Idle = max(p.Idle, o.KeepaliveTimeout)
	}
	if http {
		p.pages = true
		p.keep = max(p.keep, o.KeepaliveTimeout)
	}
}

// placed is an accept on a port.
type placed struct {
	service *conf.Service
	accept  *conf.Accept
}

// A spot is one address of an accept.
type spot struct {
	placed
	addr netip.AddrPort
}

// width orders addresses by how many others they cover.
func (x spot) width() int {
	return slices.Index([]netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}, x.addr.Addr())
}

func (ls *Listeners) newPort(secure bool) *port {
	p := &port{isPlaced: make(map[placed]bool), routes: newRoutes(), policies: newPolicyFiles(), vouchers: ls.Vouchers, log: ls.Log}
	p.Secure = secure
	p.paths = make(acceptPaths)
	routes := &front.Routes{Router: p.routes, Policies: p.policies.files, Bridge: ls.Bridge, Confines: p.confines, UnusedLengths: math.MaxUint64}
	routes.AppendOwnersAt = p.routes.appendOwnersAt
	if ls.ACME != nil {
		routes.ACMEResponse = ls.ACME.Answer
	}
	p.Routes.Store(routes)
	return p
}

// Plan groups the accepts of all services by socket. Wildcard addresses come
// first, the one of IPv6 before all, because they hear what comes to others.
func (ls *Listeners) Plan() error {
	ls.serviceURLs = make(urlCache)
	ls.anyPortOf, ls.socketAt = make(map[*front.Route]*port), make(map[socketKey]*socket)
	ls.filtersAddresses = filtersAddresses(ls.Config)
	ls.resolved = make(map[conf.Bind][]netip.AddrPort)
	ls.caFileOf = make(map[*session.Route]string)
	caFiles := len(ls.Config.ClientCAs())
	hasSeveralCAFiles := caFiles > 1 || caFiles == 1 && ls.Config.VerifiesClientsByTrustStore()
	all := make([]spot, 0, len(ls.Config.Services))
	var below []spot
	names := conf.Remembered(ls.Config.Resolver())
	for s := range ls.Config.Started {
		for _, a := range s.Accepts {
			addrs, err := addressesOf(a, names)
			if err != nil && ls.Offline {
				addrs = []netip.AddrPort{netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(a.Bind.Port))}
			} else if err != nil {
				return fmt.Errorf("%s: service %q: accept %s: %w", a.Pos, s.Name, a.URI, err)
			}
			r, err := ls.RouteFor(s, a)
			if err != nil {
				return err
			}
			if file, asks := s.ClientCAFile(a); asks {
				ls.caFileOf[&r.Route] = file
				if hasSeveralCAFiles {
					r.Ownership.Restricts, r.Ownership.HasOwnCAs = true, true
				}
			}
			if dependsOnHost(a.Bind) {
				ls.resolved[a.Bind] = addrs
			}
			for _, addr := range addrs {
				all = append(all, spot{placed{s, a}, addr})
			}
			for _, pipe := range a.Above {
				below = append(below, spot{placed{s, a}, engine.PipeAddr(pipe)})
			}
		}
	}
	all = append(all, below...) // the socket of a name has the options of that name's own accept
	ls.dualStack = make(map[uint16]bool)
	for _, x := range all {
		if x.addr.Addr() == netip.IPv6Unspecified() && x.accept.Bind.Host != "" && !x.accept.Bind.IsOwnName() && x.accept.URI.Scheme != "udp" {
			ls.dualStack[x.addr.Port()] = true
		}
	}
	slices.SortStableFunc(all, func(a, b spot) int { return cmp.Compare(b.width(), a.width()) })
	for _, x := range all {
		if err := ls.place(x.placed, x.addr); err != nil {
			return err
		}
	}
	if err := ls.spread(); err != nil {
		return err
	}
	for _, k := range ls.sockets {
		for _, p := range k.ports {
			p.policies.render()
		}
	}
	return ls.planTLS()
}

// addressesOf is where an accept listens: at addresses of this host, or at a pipe.
func addressesOf(a *conf.Accept, names conf.Resolver) ([]netip.AddrPort, error) {
	if a.Bind.Pipe != "" {
		return []netip.AddrPort{engine.PipeAddr(a.Bind.Pipe)}, nil
	}
	return a.Bind.Resolve(names)
}

// place adds one accept to the socket of addr, which may be a wildcard one of
// the same port.
func (ls *Listeners) place(x placed, addr netip.AddrPort) error {
	s, a := x.service, x.accept
	udp := a.URI.Scheme == "udp" && !a.Reversed
	sock, local := ls.socketFor(addr, udp)
	if sock == nil {
		ipv6Only := addr.Addr() == netip.IPv6Unspecified() && !udp && !ls.dualStack[addr.Port()]
		sock = &socket{addr: addr, ipv6Only: ipv6Only, udp: udp, ports: make(map[netip.Addr]*port), owner: s, accept: a}
		sock.counts = registry.Lookup[socketCounts](ls.Scope, socketKey{addr, udp})
		ls.sockets, ls.socketAt[socketKey{addr, udp}] = append(ls.sockets, sock), sock
	}
	sock.reusePort, sock.asks = sock.reusePort || s.AcceptOptions.ReusePort, sock.asks || a.Asks
	sock.required = sock.required || udp || !s.AcceptOptions.OptionalBind
	if file, asks := s.ClientCAFile(a); asks && !slices.Contains(sock.caFiles, file) {
		sock.caFiles = append(sock.caFiles, file)
	}
	sock.meets = sock.meets || s.Type == conf.ReverseType
	if a.URI.Raw() {
		r, err := ls.RouteFor(s, a)
		if err == nil && (sock.raw != nil && sock.raw != r || len(sock.ports) > 0) {
			err = sock.taken(x)
		}
		sock.raw = r
		return err
	}
	if sock.raw != nil {
		return sock.taken(x)
	}
	p := sock.ports[local]
	if p == nil {
		p = ls.newPort(a.URI.Secure())
		p.Faults, p.routes.noFallback = &sock.counts.faults, ls.Config.Gateway.NoHostFallback
		p.tls, p.filtersAddresses = a.TLS, len(s.AcceptOptions.TrustedProxies) > 0 && ls.filtersAddresses
		if p.proxies = s.AcceptOptions.TrustedProxies; p.proxies != nil || ls.Config.Cluster != nil || a.TLS && s.Protected {
			p.Forwarded, p.Public = p.clientOf, p.publicOf
		}
		sock.ports[local] = p
	}
	if sock.accept.TLS != a.TLS || p.Secure != a.URI.Secure() {
		return fmt.Errorf("%s: service %q: %s carries plain traffic for one service and TLS for another; use different ports", a.Pos, s.Name, addr)
	}
	if option, x, y := sock.owner.AcceptOptions.TLS.Differs(s.AcceptOptions.TLS); a.TLS && option != "" {
		return fmt.Errorf("%s: [T-7] error: service %q: %s and %s of service %q share %s but differ in %s: %q / %q; make them equal or use different ports",
			a.Pos, s.Name, a.URI, sock.accept.URI, sock.owner.Name, addr, option, y, x)
	}
	if r, err := ls.RouteFor(s, a); err == nil {
		sock.routes, sock.hasAdmin = append(sock.routes, r), sock.hasAdmin || r.Admin
	}
	return ls.bindTo(p, x)
}

func (ls *Listeners) bindTo(p *port, x placed) error {
	if p.isPlaced[x] {
		return nil
	}
	p.placed, p.isPlaced[x] = append(p.placed, x), true
	return ls.bindAccept(p, x.service, x.accept)
}

// bindAccept adds the route of one accept URI to a port.
func (ls *Listeners) bindAccept(p *port, c *conf.Service, a *conf.Accept) error {
	r, err := ls.RouteFor(c, a)
	if err != nil {
		return err
	}
	p.widen(&c.AcceptOptions, r.Handler != nil, ls.Config.Gateway.FirstByteTimeout == 0)
	p.grpc, p.h2c = p.grpc || c.IsGRPC(), p.h2c || c.AcceptOptions.CleartextHTTP2
	p.Head.DotSegments = p.Head.DotSegments || r.ForwardsDots
	if r.Balancer != nil {
		p.routes.behind[r] = routesBehind(ls, a.URI)
		p.routes.openBalancers[r] = isOpenBalancer(r, c)
	}
	if urls := ls.serviceURLs.urlsOf(c, r.Ownership); urls != nil {
		p.routes.urlsOf[r] = urls
	}
	p.addRoute(a.URI, bindingOf(a, r))
	ls.anyPortOf[r] = p
	ls.mayHaveOwners = ls.mayHaveOwners || p.routes.mayHaveOwners()
	return nil
}

func bindingOf(a *conf.Accept, r *front.Route) binding {
	kind := resolve.KindHTTP
	if balance.ClassOf(a.URI.Scheme) == balance.WS && r.Handler == nil {
		kind = resolve.KindWebSocket
	}
	return binding{path: a.URI.Path, kind: kind, route: r}
}

// addRoute enters a binding into all tables of a port that no client uses yet.
func (p *port) addRoute(u conf.URI, b binding) {
	p.paths.add(b.path)
	p.routes.add(u, b, p.Secure)
	p.policies.add(u, b.route, p.Secure)
	routes := p.Routes.Load()
	if routes.HasSeveralHosts = p.routes.hasSeveralHosts; strings.HasSuffix(b.path, "/") {
		routes.UnusedLengths &^= 1 << (len(b.path) % 64)
	}
}

// taken is the fault of two accepts that cannot share a socket. conf finds it
// first, unless one address is written in two ways.
func (k *socket) taken(x placed) error {
	return fmt.Errorf("%s: service %q: %s is on %s, which %s of service %q already uses; use different ports",
		x.accept.Pos, x.service.Name, x.accept.URI, k.addr, k.accept.URI, k.owner.Name)
}

// socketFor finds the socket that addr belongs to and the local address its
// routes are kept under.
func (ls *Listeners) socketFor(addr netip.AddrPort, udp bool) (*socket, netip.Addr) {
	for _, at := range [...]netip.Addr{netip.IPv6Unspecified(), netip.IPv4Unspecified(), addr.Addr()} {
		switch k := ls.socketAt[socketKey{netip.AddrPortFrom(at, addr.Port()), udp}]; {
		case k == nil:
		case k.addr == addr, k.covers(addr) && addr.Addr().IsUnspecified():
			return k, netip.Addr{}
		case k.covers(addr):
			return k, addr.Addr()
		}
	}
	return nil, netip.Addr{}
}

// covers reports whether a socket at a wildcard address hears what comes to addr too.
func (k *socket) covers(addr netip.AddrPort) bool {
	wild := k.addr.Addr()
	return k.addr.Port() == addr.Port() && wild.IsUnspecified() && (wild.Is6() && !k.ipv6Only || wild.Is4() == addr.Addr().Is4())
}

// spread binds what is on all addresses of a port to those as well that have
// routes of their own.
func (ls *Listeners) spread() error {
	for _, k := range ls.sockets {
		all := k.ports[netip.Addr{}]
		if all == nil {
			continue
		}
		for _, p := range k.ports {
			for _, x := range all.placed {
				if err := ls.bindTo(p, x); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// Planned lists where clients can come, with the transport that they have to speak.
func (ls *Listeners) Planned() (addrs []string) {
	for _, k := range ls.sockets {
		kind := k.kind()
		if k.accept.Reversed {
			kind = "name"
		}
		addrs = append(addrs, kind+" "+report.Address(k.addr))
	}
	slices.Sort(addrs)
	return addrs
}

// portOf finds the routes for a connection that came to local.
func (k *socket) portOf(local netip.AddrPort) *port {
	if len(k.ports) > 1 || k.ports[netip.Addr{}] == nil {
		if p := k.ports[local.Addr().Unmap()]; p != nil {
			return p
		}
	}
	return k.ports[netip.Addr{}]
}
