package conf

import (
	"crypto/tls"
	"slices"
)

// checkBinders decides which certificates an outer tunnel endpoint requests and requires, and reports names that no
// gateway could bind, or that any could.
func (l *loader) checkBinders(g *endpointBuilder) {
	a := g.Service.Accepts[0]
	remedy := "write it with wss or ssl"
	if g.Place.Secure() {
		remedy = "terminate its TLS at this gateway"
	}
	var open []*Reversed
	var before *node
	for _, r := range g.Names {
		w := g.names[r.Name]
		named := slices.ContainsFunc(r.From, isCertName)
		r.Certificate = a.TLS && w.verify == tls.RequireAndVerifyClientCert
		a.Asks = a.Asks || a.TLS && (named || w.verify != tls.NoClientCert)
		if !r.Certificate && !w.options.has("kz:reverse.key") && !w.options.has("kz:reverse.from") {
			open = append(open, r)
		}
		if w.n == before {
			continue
		}
		before = w.n
		switch {
		case named && !a.TLS:
			l.errorf(w.options.pos("kz:reverse.from"), "KZ-23", "%s: <kz:reverse.from> lists certificates, but none can be presented at the tunnel endpoint %s, which has no TLS; %s, or list keys as key:ID", l.service(w.n), g.Place, remedy)
		case named && l.cfg.TrustStore == nil:
			l.errorf(w.options.pos("kz:reverse.from"), "T-8", "%s: <kz:reverse.from> names certificates but there is no <truststore>; add one with your own authority, or anybody could get a certificate", l.service(w.n))
		case a.TLS && w.verify != tls.NoClientCert && l.cfg.TrustStore == nil:
			l.errorf(w.options.pos(w.verifyBy), "T-8", "%s: <%s> asks for certificates but there is no <truststore>; add one with your own authority, or anybody could get a certificate", l.service(w.n), w.verifyBy)
		case a.TLS || w.verify == tls.NoClientCert:
		case w.verify == tls.RequireAndVerifyClientCert && w.options.has("kz:reverse"):
			l.errorf(w.options.pos(w.verifyBy), "KZ-23", "%s: <%s> requires a certificate, but none can be presented at the tunnel endpoint %s, which has no TLS; %s, or use <kz:reverse.key>", l.service(w.n), w.verifyBy, g.Place, remedy)
		default:
			l.warnf(w.options.pos(w.verifyBy), "KZ-24", "%s: <%s> has no effect, the tunnel endpoint %s has no TLS and requests no certificates; %s", l.service(w.n), w.verifyBy, g.Place, remedy)
		}
	}
	if !a.TLS || !g.Service.AcceptOptions.TLS.RequiresCertificate() {
		l.checkOpenNames(g, open)
	}
}

// checkOpenNames reports the names that any inner gateway could bind. With kz:reverse that is an error even on loopback,
// which a proxy may expose. KAAZING Gateway's SOCKS options get a warning, since its files must start unedited.
func (l *loader) checkOpenNames(g *endpointBuilder, open []*Reversed) {
	const text = "anybody who reaches the tunnel endpoint %s can bind %s and receive its clients; run 'kzfast keys --make FILE' and set FILE as <kz:reverse.key> on both sides, or require certificates with <ssl.verify-client> at a TLS endpoint"
	own := slices.DeleteFunc(slices.Clone(open), func(r *Reversed) bool { return !g.names[r.Name].options.has("kz:reverse") })
	switch {
	case len(own) > 0:
		l.errorf(own[0].Pos, "KZ-24", text+"; to let anyone bind, add <kz:reverse.from>%s</kz:reverse.from> to <connect-options>", g.Place, reversedNames(own), anyGateway)
	case len(open) > 0 && !g.local():
		l.warnf(open[0].Pos, "KZ-24", text, g.Place, reversedNames(open))
	}
}

// local reports whether the peer can only be on this machine.
func (g *endpointBuilder) local() bool {
	if !isLoopback(g.Place) || !g.outer {
		return isLoopback(g.Place)
	}
	b := g.Service.Accepts[0].Bind
	return b.Pipe != "" || b.loopback()
}

// checkPlaintext warns about a key on an endpoint without TLS, which could be mistaken for encryption.
func (l *loader) checkPlaintext(g *endpointBuilder) {
	i := slices.IndexFunc(g.Names, func(r *Reversed) bool { return r.Keys != nil })
	if i >= 0 && !g.Place.Secure() && !g.local() {
		l.warnf(g.Pos, "KZ-24", "the tunnel endpoint %s has no TLS: the key authenticates the gateways, but traffic can be read and changed in transit; use wss or ssl on both sides", g.Place)
	}
}

// checkBothSides finds names that an inner gateway would bind at its own endpoint.
func (l *loader) checkBothSides(g *endpointBuilder) {
	outer := l.endpoints[side{g.Place, true}]
	for _, r := range g.Names {
		if outer != nil && outer.names[r.Name] != nil {
			l.errorf(r.Pos, "KZ-23", "service %q accepts %s through the tunnel endpoint %s, and service %q in the same file connects to it there; put them on two gateways, or join them with a pipe that is not reversed", shown(r.Services[0].Name), shown(r.Label()), g.Place, shown(outer.names[r.Name].Services[0].Name))
		}
	}
}

func reversedNames(all []*Reversed) string {
	return listFirst(all, func(r *Reversed) string { return shown(r.Label()) })
}
