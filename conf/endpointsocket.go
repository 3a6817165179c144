package conf

import (
	"cmp"
	"slices"
)

// mergeOuter merges a service's options for the listening socket of a tunnel endpoint.
func (l *loader) mergeOuter(g *endpointBuilder, n *node, o settings, r *reversal) {
	g.own = g.own || !r.socks.socks()
	g.plain = g.plain || o.text("ssl.encryption") == "disabled"

	options := AcceptOptions{TLS: TLSOptions{Encryption: true}}
	if b, ok := o.value("tcp.bind").(Bind); ok {
		options.Binds = map[string]Bind{"tcp": b}
	}
	c, _, err := r.below.descend(r.endpoint)
	if err != nil {
		l.errorf(o.pos(c.Option), "O-3", "%s: tunnel endpoint %s: %v", l.service(n), r.endpoint, err)
		return
	}
	a := &Accept{URI: r.endpoint}
	a.bindTo(c, &options)
	a.Pos = o.pos(a.Bind.Option)
	switch {
	case a.Bind.Option == "":
	case g.socket == nil:
		g.socket = a
	case a.Bind.Socket() != g.socket.Bind.Socket():
		l.errorf(a.Pos, "KZ-23", "%s: the tunnel endpoint %s is bound to %s here and to %s at %s; make them equal, or remove one", l.service(n), r.endpoint, a.Bind, g.socket.Bind, g.socket.Pos.from(a.Pos))
	}
}

// listenAt adds the service that accepts inner gateways at a tunnel endpoint.
func (l *loader) listenAt(g *endpointBuilder) {
	a := g.socket
	if a == nil {
		a = &Accept{URI: g.Place, Bind: l.bindOf(g), TLS: g.Place.Secure()}
	}
	a.Pos, a.Without = g.Pos, Extended|Emulated
	s := &Service{Name: "meeting place " + g.Place.String(), Type: ReverseType, Pos: g.Pos, Weight: 1, Accepts: []*Accept{a}}
	if other := l.cfg.Service(s.Name); other != nil {
		l.errorf(other.Pos, "S-2", "service name %q is used by a tunnel endpoint (%s); rename the service", shown(s.Name), g.Pos.from(other.Pos))
	}
	settingsOf(connectBlock).fill(&s.ConnectOptions)
	o, shared := &s.AcceptOptions, new(AcceptOptions)
	settingsOf(acceptBlock).fill(o)
	o.Without = a.Without

	if first := l.firstOn(a); first != nil {
		shared = &first.AcceptOptions
		if option, _, _ := g.tls.Differs(TLSOptions{Ciphers: shared.TLS.Ciphers, Protocols: shared.TLS.Protocols, Groups: shared.TLS.Groups}); option != "" && g.tlsFrom != nil {
			l.warnf(g.tlsFrom.pos, "T-7", "<%s> has no effect, the tunnel endpoint %s shares %s with service %q and has its TLS options; set ssl.ciphers, ssl.protocols and kz:ssl.groups there, or use another port", g.tlsFrom.tag(), g.Place, a.Bind, shown(first.Name))
		}
	} else {
		settingsOf(acceptBlock, l.defaults.one("accept-options")).fill(shared)
		shared.TLS = g.tls
		shared.TLS.Encryption = !g.plain
	}
	o.TLS, o.TrustedProxies, o.ProxyProtocol = shared.TLS, shared.TrustedProxies, shared.ProxyProtocol
	o.ReusePort, o.ServerHeader = shared.ReusePort, shared.ServerHeader
	a.TLS = a.TLS && o.TLS.Encryption
	g.Service = s
	l.cfg.Services = append(l.cfg.Services, s)
}

// firstAccept returns the first stream listener that match accepts, and its service.
func (l *loader) firstAccept(match func(*Accept) bool) (*Service, *Accept) {
	for _, s := range l.cfg.Services {
		i := slices.IndexFunc(s.Accepts, func(a *Accept) bool { return !a.Reversed && a.URI.Scheme != "udp" && match(a) })
		if i >= 0 && s.Tolerated == "" {
			return s, s.Accepts[i]
		}
	}
	return nil, nil
}

// bindOf returns the listen address of an endpoint whose options give none.
func (l *loader) bindOf(g *endpointBuilder) Bind {
	u := g.Place
	if _, a := l.firstAccept(func(a *Accept) bool { return a.URI.Host == u.Host && a.URI.Iface == u.Iface && a.URI.Port == u.Port }); a != nil {
		return a.Bind
	}
	if !g.own || isAddress(u.Host) || isLoopback(u) || u.Iface != "" {
		return bindFor(u, nil)
	}
	for _, match := range []func(*Accept) bool{
		func(a *Accept) bool { return a.URI.Port == u.Port && a.Bind.Pipe == "" && !a.Bind.loopback() },
		func(a *Accept) bool { return a.URI.Port == u.Port && a.Bind.Pipe == "" },
		func(a *Accept) bool { return a.Bind.Port == u.Port },
	} {
		if _, a := l.firstAccept(match); a != nil {
			return a.Bind
		}
	}
	return Bind{Port: u.Port} // a cloud machine does not own the address of its public name
}

// firstOn returns a service that has an accept on the same socket as a, or nil.
func (l *loader) firstOn(a *Accept) *Service {
	socket := a.Bind.Socket()
	same, _ := l.firstAccept(func(b *Accept) bool { return b.Bind.Port == a.Bind.Port && b.Bind.Socket() == socket })
	wider, _ := l.firstAccept(func(b *Accept) bool { return b.Bind.Port == a.Bind.Port && (b.Bind.Any() || a.Bind.Any()) })
	return cmp.Or(same, wider)
}
