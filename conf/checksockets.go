package conf

import (
	"slices"
	"strings"
)

// A claim is one accept of one running service on its socket.
type claim struct {
	number int // in the order of the file
	s      *Service
	a      *Accept
	socket string // of a.Bind
}

// claims are those of one port or pipe. To find out whether another one clashes, it is enough to look at those that
// differ, and at those for the same requests.
type claims struct {
	kinds    []claim            // the first of those that are alike but for their requests
	bySocket map[string][]claim // the same; "" has those of all wildcard addresses
	byKey    map[requests][]claim
}

// requests are the matching key of §6.3: kind, authority, and path up to a trailing slash.
type requests struct {
	webSocket bool
	host      string
	port      int
	path      string
}

func requestsOf(u URI) requests {
	return requests{u.Scheme == "ws" || u.Scheme == "wss", u.Host, u.Port, strings.TrimSuffix(u.Path, "/")}
}

// add takes a claim, and gives those before it that it may clash with.
func (p *claims) add(c claim) (rivals []claim) {
	key := requestsOf(c.a.URI)
	socket := c.socket
	if c.a.Bind.Any() {
		socket, rivals = "", slices.Concat(p.kinds, p.byKey[key])
	} else {
		rivals = slices.Concat(p.bySocket[socket], p.bySocket[""], p.byKey[key])
	}
	p.byKey[key] = append(p.byKey[key], c)
	slices.SortFunc(rivals, func(a, b claim) int { return a.number - b.number })
	if !slices.ContainsFunc(p.bySocket[socket], c.like) {
		p.kinds, p.bySocket[socket] = append(p.kinds, c), append(p.bySocket[socket], c)
	}
	return rivals
}

// like reports whether two claims clash with the same others, unless these are for the same requests.
func (c claim) like(d claim) bool {
	option, _, _ := c.s.AcceptOptions.TLS.Differs(d.s.AcceptOptions.TLS)
	return c.socket == d.socket && c.a.URI.Raw() == d.a.URI.Raw() && (c.a.URI.Scheme == "udp") == (d.a.URI.Scheme == "udp") &&
		socketUse(c) == socketUse(d) && sameProxies(c.s, d.s) && (!c.a.TLS || option == "")
}

// checkSockets is B-1, B-2, T-6, T-7 and T-8: what accepts of one socket
// may share (§6.2). Host names are compared as written.
func (l *loader) checkSockets() {
	byPort := make(map[Bind]*claims)
	number := 0
	for s := range l.cfg.Started {
		for _, a := range s.Accepts {
			number++
			c := claim{number, s, a, a.Bind.Socket()}
			port := Bind{Port: a.Bind.Port, Pipe: a.Bind.Pipe}
			if byPort[port] == nil {
				byPort[port] = &claims{bySocket: make(map[string][]claim), byKey: make(map[requests][]claim)}
			}
			for _, other := range byPort[port].add(c) {
				if overlap(other, c) && l.clash(other, c) {
					break
				}
			}
			if a.TLS {
				l.checkTLSAccept(c)
			}
		}
		l.checkCertificates(s)
		l.checkRelayedCertificates(s)
	}
}

// overlap reports whether two accepts may meet on one address.
func overlap(a, b claim) bool {
	if (a.a.URI.Scheme == "udp") != (b.a.URI.Scheme == "udp") {
		return false
	}
	return a.socket == b.socket || a.a.Bind.Any() || b.a.Bind.Any()
}

// socketUse names what a socket carries for an accept.
func socketUse(c claim) string {
	switch {
	case c.a.TLS:
		return "TLS"
	case c.a.URI.Secure():
		return "TLS terminated in front"
	}
	return "plain traffic"
}

// clash reports two accepts that cannot share the socket they meet on.
func (l *loader) clash(first, c claim) bool {
	a, b := first.a, c.a
	switch {
	case b.Reversed && (a.URI.Raw() || b.URI.Raw()):
		l.errorf(b.Pos, "B-1", "services %q and %q both accept %s, which can belong to only one service; give one of them another name", shown(first.s.Name), shown(c.s.Name), b.Bind)
	case b.Bind.Pipe != "" && (a.URI.Raw() || b.URI.Raw()):
		l.errorf(b.Pos, "B-1", "services %q and %q both accept at %s, which can belong to only one service; give one of them another pipe", shown(first.s.Name), shown(c.s.Name), b.Bind)
	case a.URI.Raw() || b.URI.Raw():
		l.errorf(b.Pos, "B-1", "services %q and %q conflict on %s: %s and %s cannot share a socket, because raw %s needs the whole port; use different ports", shown(first.s.Name), shown(c.s.Name), b.Bind, a.URI, b.URI, rawOf(a.URI, b.URI))
	case socketUse(first) != socketUse(c):
		l.errorf(b.Pos, "B-2", "%s carries %s for service %q and %s for service %q; use different ports", b.Bind, socketUse(first), shown(first.s.Name), socketUse(c), shown(c.s.Name))
	case a.URI == b.URI:
		l.errorf(b.Pos, "B-1", "services %q and %q both accept %s on %s; give one of them another host, port or path", shown(first.s.Name), shown(c.s.Name), b.URI, b.Bind)
	case requestsOf(a.URI) == requestsOf(b.URI):
		l.errorf(b.Pos, "B-1", "services %q and %q accept %s and %s on %s, which match the same requests; give one of them another path", shown(first.s.Name), shown(c.s.Name), a.URI, b.URI, b.Bind)
	case !sameProxies(first.s, c.s):
		l.errorf(b.Pos, "KZ-16", "services %q and %q share %s but differ in kz:trusted.proxies or kz:proxy.protocol; make them equal, as in service-defaults, or use different ports", shown(first.s.Name), shown(c.s.Name), b.Bind)
	case a.TLS:
		return l.unequalTLS(first, c)
	default:
		return false
	}
	return true
}

func sameProxies(a, b *Service) bool {
	x, y := &a.AcceptOptions, &b.AcceptOptions
	return x.ProxyProtocol == y.ProxyProtocol && slices.Equal(x.TrustedProxies, y.TrustedProxies)
}

func rawOf(a, b URI) string {
	if a.Raw() {
		return a.Scheme
	}
	return b.Scheme
}

// unequalTLS is T-7.
func (l *loader) unequalTLS(first, c claim) bool {
	option, x, y := first.s.AcceptOptions.TLS.Differs(c.s.AcceptOptions.TLS)
	if option == "" {
		return false
	}
	l.errorf(c.a.Pos, "T-7", "accept %s of service %q and %s of service %q share %s but differ in %s: %q / %q; make them equal or use different ports", first.a.URI, shown(first.s.Name), c.a.URI, shown(c.s.Name), c.a.Bind, option, x, y)
	return true
}

func (l *loader) checkTLSAccept(c claim) {
	switch {
	case l.cfg.KeyStore == nil && l.cfg.ACME == nil:
		l.errorf(c.a.Pos, "T-6", "service %q: accept %s: there is no key store with a certificate for %q; add <security> with a <keystore>, or with <kz:acme> to obtain one", shown(c.s.Name), c.a.URI, c.a.URI.Host)
	case c.s.asks(c.a) && !c.a.Asks && c.s.AcceptOptions.TLS.ClientCAFile == "" && l.cfg.TrustStore == nil: // see checkBinders for tunnels
		l.errorf(c.a.Pos, "T-8", "service %q: accept %s asks for client certificates but names no CA for them; add <%s> with your own CA to <accept-options>", shown(c.s.Name), c.a.URI, clientCAOption)
	}
}
