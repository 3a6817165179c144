package conf

import (
	"net/netip"
	"slices"
)

// CheckListeners finds listeners that need the same address, once their hosts are resolved: accepts that spell one
// address in two ways, the cluster, kz:admin.listen and kz:probe.listen. anywhere has the conflicts that hold on every
// host, and here those that depend on its names or interfaces. What does not resolve is left to [Config.CheckHost].
func (c *Config) CheckListeners(r Resolver) (anywhere, here Diagnostics) {
	k := listenerCheck{r: Remembered(r), anywhere: report{file: c.File}, here: report{file: c.File}}
	earlier := k.accepts(c)
	for _, l := range k.others(c) {
		if i := slices.IndexFunc(earlier, l.collidesWith); i >= 0 {
			k.reportCollision(earlier[i], l)
		}
		earlier = append(earlier, l)
	}
	return k.anywhere.done(), k.here.done()
}

// A listener is one socket that a gateway opens.
type listener struct {
	addr      netip.AddrPort
	udp       bool
	isFixed   bool   // addr is the same on every host
	name      string // for messages
	pos       Pos
	isCluster bool
	claim     // of an accept; zero for other listeners
}

type listenerCheck struct {
	r              Resolver
	anywhere, here report
}

// listenersAt returns a copy of l for each address of b.
func (k *listenerCheck) listenersAt(b Bind, l listener) (list []listener) {
	addrs, _ := b.Resolve(k.r)
	_, notLiteral := netip.ParseAddr(b.Host)
	for _, l.addr = range addrs {
		l.isFixed = b.Any() || notLiteral == nil || b.Host == "localhost" && l.addr.Addr().Is4()
		list = append(list, l)
	}
	return list
}

// accepts returns the first accept at each address, and compares the later ones with it.
func (k *listenerCheck) accepts(c *Config) (list []listener) {
	type socket struct {
		addr netip.AddrPort
		udp  bool
	}
	first := make(map[socket]int)
	for s := range c.Started {
		for _, a := range s.Accepts {
			for _, l := range k.listenersAt(a.Bind, listener{udp: a.URI.Scheme == "udp", pos: a.Pos, claim: claim{s: s, a: a}}) {
				if i, taken := first[socket{l.addr, l.udp}]; taken {
					k.compareAccepts(list[i], l)
					continue
				}
				first[socket{l.addr, l.udp}], list = len(list), append(list, l)
			}
		}
	}
	return list
}

// compareAccepts reports what keeps two accepts from sharing their socket. [loader.clash] has done so for those that
// spell it alike, and is stricter.
func (k *listenerCheck) compareAccepts(first listener, l listener) {
	rule, why := "", ""
	switch option, _, _ := first.s.AcceptOptions.TLS.Differs(l.s.AcceptOptions.TLS); {
	case first.a.URI.Raw() || l.a.URI.Raw():
		rule, why = "B-1", "raw "+rawOf(first.a.URI, l.a.URI)+" needs the whole port"
	case socketUse(first.claim) != socketUse(l.claim):
		rule, why = "B-2", "one has "+socketUse(first.claim)+" and the other "+socketUse(l.claim)
	case l.a.TLS && option != "":
		rule, why = "T-7", "they differ in "+option
	default:
		return
	}
	k.reportOf(first, l).errorf(l.pos, rule, "%s and %s both listen on %s, but %s; use different ports", first.label(), l.label(), l.addr, why)
}

// others returns the listeners that are no accepts.
func (k *listenerCheck) others(c *Config) (list []listener) {
	if c.Cluster != nil && len(c.Cluster.Accepts) > 0 {
		u := c.Cluster.Accepts[0]
		for _, udp := range []bool{false, true} {
			all := k.listenersAt(Bind{Host: u.Host, Iface: u.Iface, Port: u.Port}, listener{udp: udp, name: "cluster accept " + u.String(), pos: c.Cluster.Pos, isCluster: true})
			list = append(list, all[:min(1, len(all))]...)
		}
	}
	for _, b := range []Bind{c.Gateway.Operators.Listen, c.Gateway.Operators.Probe} {
		if b.Port == 0 {
			continue
		}
		all := k.listenersAt(b, listener{name: "<" + b.Option + "> " + b.Socket(), pos: c.listenPositions[b.Option]})
		if b.Any() { // one socket for both families
			all[0].addr, all = netip.AddrPortFrom(netip.IPv6Unspecified(), uint16(b.Port)), all[:1]
		}
		list = append(list, all...)
	}
	return list
}

func (l listener) collidesWith(other listener) bool {
	a, b := l.addr.Addr(), other.addr.Addr()
	covers := func(wide, narrow netip.Addr) bool {
		return wide.IsUnspecified() && (wide.Is6() || narrow.Is4()) && (wildcardTakesPort || narrow.IsUnspecified())
	}
	return l.udp == other.udp && l.addr.Port() == other.addr.Port() && (a == b || covers(a, b) || covers(b, a))
}

// reportCollision is a warning where a gateway may start all the same, without the accept.
func (k *listenerCheck) reportCollision(first, l listener) {
	severity := Error
	if s := first.s; s != nil {
		opensLate := s.Proxy != nil && s.Proxy.MaximumRecoveryInterval > 0
		if opensLate || first.addr.Addr().Is6() || l.isCluster && s.AcceptOptions.OptionalBind {
			severity = Warning
		}
	}
	k.reportOf(first, l).add(l.pos, "B-1", severity, "%s and %s both need port %d; use different ports", first.label(), l.label(), l.addr.Port())
}

func (k *listenerCheck) reportOf(a, b listener) *report {
	if a.isFixed && b.isFixed {
		return &k.anywhere
	}
	return &k.here
}

func (l listener) label() string {
	if l.s == nil {
		return l.name
	}
	return "accept " + l.a.URI.String() + ` of service "` + shown(l.s.Name) + `"`
}

// CheckOperatorAddresses holds kz:admin.listen and kz:probe.listen against this host, as [Config.CheckHost] does the
// accepts.
func (c *Config) CheckOperatorAddresses(r Resolver) Diagnostics {
	rep := report{file: c.File}
	for _, b := range []Bind{c.Gateway.Operators.Listen, c.Gateway.Operators.Probe} {
		if b.Port == 0 {
			continue
		}
		h, err := newHost(r)
		if err != nil {
			return nil // CheckHost says so
		}
		addrs, err := b.Resolve(h.r)
		if err != nil {
			rep.errorf(c.listenPositions[b.Option], "O-2", "<%s> %s: %v", b.Option, b.Socket(), err)
		}
		for _, at := range addrs {
			if !h.local(at.Addr()) && !r.OpensMissing(at.Addr()) {
				rep.errorf(c.listenPositions[b.Option], "B-4", "<%s> %s: %s is not an address of this host; use one of: %s", b.Option, b.Socket(), at.Addr(), addrList(h.addrs))
			}
		}
	}
	return rep.done()
}
