package conf

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"slices"
	"strings"
	"time"
)

// Limits of the tunnel protocol.
const (
	maxReversedNames = 1000 // per endpoint
	maxReversedName  = 2048 // bytes
	maxInnerKeys     = 8
)

const minIdleTunnels = 4

// endpointState is the loader's state for tunnel endpoints.
type endpointState struct {
	endpointList []*endpointBuilder // in file order
	endpoints    map[side]*endpointBuilder
	keyFiles     map[string][]ByteKey // by path; nil if the file has an error
	reversing    map[*block]bool      // blocks whose options reverse at least one service
}

// An endpointBuilder accumulates a Meeting while its services are read.
type endpointBuilder struct {
	*Meeting
	outer bool
	names map[string]*nameDecl
	proxy *node // kz:reverse.proxy

	// Outer gateways only.
	own     bool    // configured by kz:reverse
	socket  *Accept // from explicit options; nil if there are none
	plain   bool    // ssl.encryption is disabled
	tls     TLSOptions
	tlsFrom *node // an option that tls was taken from
}

// A side is a tunnel endpoint, and whether this gateway listens on it.
type side struct {
	endpoint URI
	outer    bool
}

// A bindPolicy is a service's rule for who may bind its names.
type bindPolicy struct {
	keys     []ByteKey
	from     []string
	verify   tls.ClientAuthType
	verifyBy string // the option that set verify
}

// A nameDecl is a Reversed with the declaration of its first service.
type nameDecl struct {
	*Reversed
	bindPolicy
	n       *node
	options settings
}

// resolveReversed registers each of a service's <accept> and <connect> URIs that uses a reverse tunnel with that
// tunnel's endpoint.
func (l *loader) resolveReversed(n *node, s *Service) {
	l.addReversed(n, s, l.acceptSettings(n), s.AcceptOptions.Transports, acceptURIs(s))
	l.addReversed(n, s, l.connectSettings(n), s.ConnectOptions.Transports, s.Connects)
	for _, a := range s.Accepts {
		if a.Reversed && (s.Type == "balancer" || len(s.Balances) > 0) {
			l.errorf(a.Pos, "KZ-23", "%s: accept %s is reversed, so it has no address for a balancer to listen on or redirect to; balance on the outer gateways, which spread clients over all inner gateways that accept a name", l.service(n), a.URI)
			break
		}
	}
}

// addReversed does that for either the accepts or the connects.
func (l *loader) addReversed(n *node, s *Service, o settings, t Transports, all []URI) {
	var policy *bindPolicy
	var elements map[string]*node
	for _, u := range all {
		c, r, _ := t.descend(u)
		if r == nil {
			continue
		}
		if policy == nil {
			policy, elements = &bindPolicy{keys: l.reverseKeys(n, o)}, elementsByName(n, o)
			policy.from = l.reverseFrom(n, o, policy.keys)
			if o.block == connectBlock {
				policy.verify, policy.verifyBy = verifyClient(o)
			}
			l.checkSocks(n, o, c, r)
		}
		g := l.endpointFor(n, o, c, r)
		if len(g.Names) > maxReversedNames {
			break // addName has reported the error
		}
		l.mergeTLS(g, n, o, c)
		if g.outer {
			l.mergeOuter(g, n, o, r)
		} else {
			l.mergeInner(g, n, s, o, r)
		}
		if d := valueOf[time.Duration](o, "ws.inactivity.timeout"); d > 0 {
			g.Inactivity = min(cmp.Or(g.Inactivity, d), d)
		}
		l.addName(g, s, &nameDecl{newReversed(s, elements, u, r), *policy, n, o})
	}
	l.checkUnusedReverse(n, o, t, all, policy != nil)
}

// checkSocks validates the KAAZING Gateway options that reverse a service.
func (l *loader) checkSocks(n *node, o settings, c Carrier, r *reversal) {
	if !r.socks.socks() {
		return
	}
	switch at := o.pos(c.Option); {
	case valueOf[bool](o, "socks.mode"):
	case o.has("socks.mode"):
		l.errorf(o.pos("socks.mode"), "KZ-3", "%s: <socks.mode> forward, in which a gateway is the client or the server of a SOCKS proxy, is not supported; write reverse on both sides, or remove <%s> and connect directly", l.service(n), c.Option)
	case !n.one(o.block.name).spoilt("socks.mode") && !l.defaults.one(o.block.name).spoilt("socks.mode"):
		l.errorf(at, "KZ-3", "%s: <%s> is on SOCKS without <socks.mode>, which means forward and is not supported; add <socks.mode>reverse</socks.mode> on both sides, or remove it and connect directly", l.service(n), c.Option)
	}
	if r.socks.Scheme == "socks+ssl" && !r.endpoint.Secure() {
		l.warnf(o.pos("socks.transport"), "KZ-24", "%s: <socks.transport> %s replaces the TLS of socks+ssl, so the tunnels are not encrypted; use wss or ssl", l.service(n), r.endpoint)
	}
}

func (l *loader) endpointFor(n *node, o settings, c Carrier, r *reversal) *endpointBuilder {
	at := side{r.endpoint, o.block == connectBlock}
	if g := l.endpoints[at]; g != nil {
		return g
	}
	pos := o.pos(c.Option)
	if r.socks.socks() && o.has("socks.transport") {
		pos = o.pos("socks.transport")
	}
	if !at.outer && floating(r.endpoint) {
		l.errorf(pos, "KZ-23", "%s: the tunnel endpoint %s names no host to connect to; write the name or address of the outer gateway", l.service(n), r.endpoint)
	}
	g := &endpointBuilder{Meeting: &Meeting{Place: r.endpoint, Pos: pos}, outer: at.outer, names: make(map[string]*nameDecl)}
	l.endpoints[at] = g
	l.endpointList = append(l.endpointList, g)
	l.cfg.Meetings = append(l.cfg.Meetings, g.Meeting)
	return g
}

func (l *loader) mergeInner(g *endpointBuilder, n *node, s *Service, o settings, r *reversal) {
	const tag = "socks.retry.maximum.interval"
	retry := valueOf[time.Duration](o, tag)
	if !r.socks.socks() {
		g.Roams, retry = true, exceptionOf[time.Duration](o, tag)
	}
	g.Retry, g.Spare = min(cmp.Or(g.Retry, retry), retry), max(g.Spare, minIdleTunnels)
	if s.Proxy != nil {
		g.Spare = max(g.Spare, s.Proxy.PreparedConnections)
	}
	if s.AcceptOptions.MaximumOutboundRate > 0 && !slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return !a.Reversed }) {
		l.warnOnce("paced "+s.Name, o.pos("tcp.maximum.outbound.rate"), "KZ-23", "%s: <tcp.maximum.outbound.rate> has no effect on tunneled clients, which have no socket here; set it on the accept of the outer gateway", l.service(n))
	}
	g.TLS = g.tls
	l.mergeProxy(g, n, o)
	if c, _, _ := r.below.descend(r.endpoint); c.Option != "" {
		l.warnf(o.pos(c.Option), "KZ-23", "%s: <%s> has no effect on connections to the tunnel endpoint %s, which use the endpoint's own host and port; put the outer gateway's host and port there", l.service(n), c.Option, r.endpoint)
	}
}

// mergeTLS sets an endpoint's TLS options from the services that have any, which must agree.
func (l *loader) mergeTLS(g *endpointBuilder, n *node, o settings, c Carrier) {
	options, from := l.endpointTLS(n, o, c)
	switch option, x, y := g.tls.Differs(options); {
	case g.tlsFrom == nil:
		g.tls, g.tlsFrom = options, from
	case from != nil && option != "":
		l.errorf(from.pos, "T-7", "%s: %s of the tunnel endpoint %s is %q here and %q at %s; make them equal", l.service(n), option, g.Place, y, x, g.tlsFrom.pos.from(from.pos))
	}
}

// elementsByName indexes the URI elements of one side of a service by their [ReverseName].
func elementsByName(n *node, o settings) map[string]*node {
	all := slices.Concat(n.all(strings.TrimSuffix(o.block.name, "-options")), n.one("properties").all("connect"))
	for _, layer := range layers {
		all = append(all, o.node(layer+".transport"))
	}
	byName := make(map[string]*node)
	for _, c := range slices.Backward(all) { // the first one wins
		if c != nil {
			byName[ReverseName(c.text)] = c
		}
	}
	return byName
}

// newReversed returns the tunnel name for u, an accept or connect of s.
func newReversed(s *Service, elements map[string]*node, u URI, r *reversal) *Reversed {
	name := r.name.HTTP()
	name.Query, name.Emulated = "", false
	x := &Reversed{Name: name.reverseName(), Written: name.String(), Port: name.Port, Pipe: r.pipe(), Datagrams: name.Scheme == "udp", Pos: s.Pos}
	if c := elements[u.reverseName()]; c != nil {
		x.Pos = c.pos
	}
	if c := elements[x.Name]; c != nil && name.Scheme == "pipe" { // KAAZING Gateway compares pipe names case-sensitively
		_, pipe, _ := strings.Cut(c.text, "://")
		x.Written = "pipe://" + strings.TrimSuffix(pipe, "/")
	}
	return x
}

func (l *loader) addName(g *endpointBuilder, s *Service, w *nameDecl) {
	first := g.names[w.Name]
	if first == nil {
		first, w.Keys, w.From = w, w.keys, w.from
		g.names[w.Name], g.Names = w, append(g.Names, w.Reversed)
		if len(g.Names) == maxReversedNames+1 {
			l.errorf(w.Pos, "KZ-23", "%s: %s is one name too many, the tunnel endpoint %s allows at most %d; use a second tunnel endpoint, with another path", l.service(w.n), shown(w.Written), g.Place, maxReversedNames)
		}
		if size := max(len(w.Written), len(w.Name)); size > maxReversedName {
			l.errorf(w.Pos, "KZ-23", "%s: the name %s has %d bytes, and the limit is %d; shorten it", l.service(w.n), shown(w.Written), size, maxReversedName)
		}
	} else if option := first.differ(w.bindPolicy); option != "" {
		l.errorf(w.Pos, "KZ-23", "%s and %s (%s) share the name %s at %s but differ in %s; make them equal, as in service-defaults, or use different names", l.service(w.n), l.service(first.n), first.Pos.from(w.Pos), shown(w.Name), g.Place, option)
	}
	if n := len(first.Services); n == 0 || first.Services[n-1] != s {
		first.Services = append(first.Services, s)
	}
	if g.outer {
		first.Timeout = max(first.Timeout, valueOf[time.Duration](w.options, "socks.timeout"))
	}
}

// differ returns an option on which two services disagree, or "".
func (t bindPolicy) differ(u bindPolicy) string {
	switch {
	case !slices.EqualFunc(t.keys, u.keys, sameKey):
		return "<kz:reverse.key>"
	case !slices.Equal(slices.Sorted(slices.Values(t.from)), slices.Sorted(slices.Values(u.from))):
		return "<kz:reverse.from>"
	case t.verify != u.verify:
		return "<" + cmp.Or(t.verifyBy, u.verifyBy) + ">"
	}
	return ""
}

func sameKey(a, b ByteKey) bool { return a.ID == b.ID && bytes.Equal(a.Key, b.Key) }

// resolveMeetings completes the tunnel endpoints after all services have been read.
func (l *loader) resolveMeetings() {
	for _, g := range l.endpointList {
		if g.outer {
			l.listenAt(g)
			l.checkBinders(g)
		} else {
			l.chooseProxy(g)
			l.checkBothSides(g)
			g.nest()
		}
		l.checkPlaintext(g)
	}
	l.checkUnusedReverseDefaults()
}

// nest makes an inner gateway's accepts reachable through their parent names too, like paths on one socket.
func (g *endpointBuilder) nest() {
	for _, r := range g.Names {
		var pipes []string
		for _, name := range r.above() {
			if o := g.names[name]; o != nil && r.nestsIn(o.Reversed) {
				pipes = append(pipes, o.Pipe)
			}
		}
		for _, s := range r.Services {
			for _, a := range s.Accepts {
				if a.Bind.Pipe == r.Pipe {
					a.Above = pipes
				}
			}
		}
	}
}

// above returns the parent names of r, whose paths are prefixes of its own.
func (r *Reversed) above() (names []string) {
	for name := r.Name; strings.Count(name, "/") > len("//"); {
		name = name[:strings.LastIndexByte(name, '/')]
		names = append(names, name)
	}
	return names
}

// nestsIn reports whether clients of a parent name may reach r, which requires the same scheme and keys.
func (r *Reversed) nestsIn(above *Reversed) bool {
	return schemeOf(r.Written) == schemeOf(above.Written) && slices.EqualFunc(r.Keys, above.Keys, sameKey)
}

// ConnectsByTLS reports whether this gateway is the inner one at a TLS endpoint, where it needs its trust store and may
// present a certificate from its key store.
func (c *Config) ConnectsByTLS() bool {
	return slices.ContainsFunc(c.Meetings, func(m *Meeting) bool { return m.Service == nil && m.Place.Secure() })
}
