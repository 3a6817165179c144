package conf

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// PoolType is the type of a [Pool.Service], and the scheme of a connect that names a pool.
const PoolType = "pool"

const poolTag = "kz:pool"

// A Pool is a named set of backends that several services share, with one health check, queue and sticky cookie.
type Pool struct {
	Name string
	// Service is the pool as a service without accepts, named pool://NAME. Its Connects are the pool's addresses. It
	// has HTTPProxy if requests go to them, and otherwise Proxy.
	Service *Service
	// Users are the services that connect to the pool. Each has a copy of the pool's [Upstream], and one connect for
	// each address, with its own scheme and path.
	Users []*Service
}

// Prober returns the user whose health check is the pool's: the first http.proxy, or else the first service. The
// check has the scheme, Host header and default path of that service. It returns nil for a pool without users.
func (p *Pool) Prober() *Service {
	if len(p.Users) == 0 {
		return nil
	}
	return p.Users[max(slices.IndexFunc(p.Users, httpProxies.includes), 0)]
}

// IsPool reports whether s is a [Pool.Service].
func (s *Service) IsPool() bool { return s.Type == PoolType }

// UsesPool reports whether the backends of s are those of a named pool.
func (s *Service) UsesPool() bool { return s.Pool != nil && !s.IsPool() }

// Label returns "service NAME" or "pool NAME", for messages.
func (s *Service) Label() string {
	if s.IsPool() {
		return "pool " + s.Pool.Name
	}
	return "service " + s.Name
}

// SettingsPath returns the start of the [Setting.Path] of the values that stand in s.
func (s *Service) SettingsPath() string {
	if s.IsPool() {
		return poolTag + " " + s.Pool.Name
	}
	return cmp.Or(s.Site, s).Label()
}

var poolBlock = blockOf(poolTag,
	row("name", Name, "", "Unique name, by which a service connects to the pool: `pool://NAME/PATH`").times(1, 1).reading(poolName),
	row("description", Text, "", "Free text"),
	row("connect", URIValue, "", "Address of a backend, with a scheme and without a path").times(1, Many).perHost(),
	holder("properties", poolPropertiesBlock, "Load balancing, health check, limits and sticky cookie of the pool"),
	holder("connect-options", connectBlock, "Options for the backend connections of all its services"),
).inAnyOrder()

var poolPropertiesBlock = blockOf(poolTag+" properties", slices.Concat(upstreamRows, healthCheckRows, cookieRows)...).
	inAnyOrder().fills(Upstream{})

// poolElement lets the checks of a service read a pool, which has the same children.
var poolElement = &serviceType{
	name: PoolType, takes: "connect-options", connects: slices.Concat(proxySchemes, grpcSchemes), properties: poolPropertiesBlock,
}

var poolNamePattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]*$`)

var poolName = &syntax{
	forms: "write letters, digits, dots, hyphens and underscores, such as app",
	parse: func(text string) (any, bool) { return text, poolNamePattern.MatchString(text) },
}

// A poolDecl is a pool with its element, while the file is read.
type poolDecl struct {
	*Pool
	n          *node
	properties settings
	isNamed    bool             // a connect names the pool, even if with an error
	connects   map[string][]URI // those of its users by service type and path, so that equal lists are stored once
}

// poolState is the loader's state for pools.
type poolState struct {
	poolList []*poolDecl          // in file order
	pools    map[string]*poolDecl // by name
}

// resolvePools reads the pools, before their users.
func (l *loader) resolvePools() {
	l.pools = make(map[string]*poolDecl)
	for _, n := range l.root.all(poolTag) {
		name, ok := n.value("name")
		if !ok {
			continue
		}
		if first := l.pools[name]; first != nil {
			at := n.one("name").pos
			l.errorf(at, "KZ-27", "pool name %q is used twice (also at %s); rename one, or merge them", name, first.n.pos.from(at))
			continue
		}
		d := &poolDecl{Pool: &Pool{Name: name}, n: n, connects: make(map[string][]URI)}
		d.Service = &Service{Name: poolPrefix + name, Type: PoolType, Pos: n.pos, Pool: d.Pool, inCluster: l.cfg.Cluster != nil}
		l.pools[name], l.poolList, l.cfg.Pools = d, append(l.poolList, d), append(l.cfg.Pools, d.Pool)
	}
	getsRequests := make(map[*poolDecl]bool)
	for _, n := range l.root.all("service") {
		if d := l.poolOf(n); d != nil {
			d.isNamed, getsRequests[d] = true, getsRequests[d] || l.typeOf(n) == l.types["http.proxy"]
		}
	}
	for _, d := range l.poolList {
		l.resolvePool(d, getsRequests[d])
	}
}

func (l *loader) resolvePool(d *poolDecl, getsRequests bool) {
	n, s := d.n, d.Service
	d.properties = settingsOf(poolPropertiesBlock, n.one("properties"))
	if at, isTaken := l.serviceNames[s.Name]; isTaken {
		l.errorf(at, "KZ-27", "service name %q is what reports call the pool at %s; rename the service", s.Name, n.pos.from(at))
	}
	s.Description, _ = n.value("description")
	l.connectOptions(n, l.connectSettings(n), &s.ConnectOptions)
	s.Connects = l.serviceURIs(n, "connect", poolElement, func(u URI, c *node) { l.checkPoolAddress(n, s, c, u) })
	l.checkPoolSchemes(n, s)
	if getsRequests || slices.ContainsFunc(s.Connects, URI.IsGRPC) {
		s.HTTPProxy = new(HTTPProxyProperties)
	} else {
		s.Proxy = new(ProxyProperties)
	}
	d.properties.fill(s.Upstream())
	l.applyDefaults(n, s, d.properties, s.Upstream())
	l.checkUpstream(n, s, d.properties, s.Upstream())
}

// checkPoolAddress finds what belongs to one service, and so cannot be part of the address u of the pool s.
func (l *loader) checkPoolAddress(n *node, s *Service, c *node, u URI) {
	carrier, _ := l.carried(n, c, s.ConnectOptions.Transports, u)
	switch target := u.target(); {
	case u.Query != "" || len(u.Path) > 1:
		l.errorf(c.pos, "KZ-27", "%s: connect %s has a path or a query, but each service has its own; remove it here, and write <connect>%s%s</connect> in the service",
			l.service(n), u, s.Name, target)
	case u.Emulated:
		l.errorf(c.pos, "KZ-27", "%s: connect %s cannot be shared, because only a proxy emulates WebSockets; write it in the service, or use ws", l.service(n), u)
	case carrier.Reversed:
		l.errorf(c.pos, "KZ-27", "%s: connect %s cannot go through a reverse tunnel, whose name includes the path of a service; write it in the services", l.service(n), u)
	}
}

// checkPoolSchemes finds addresses that the same clients cannot use.
func (l *loader) checkPoolSchemes(n *node, s *Service) {
	i := slices.IndexFunc(s.Connects, func(u URI) bool { return u.Raw() != s.Connects[0].Raw() || u.IsGRPC() != s.Connects[0].IsGRPC() })
	if i >= 0 {
		l.errorf(n.pos, "KZ-27", "%s: %s and %s speak different protocols; declare a pool for each", l.service(n), s.Connects[0], s.Connects[i])
	}
}

// target returns the path and the query of u.
func (u URI) target() string {
	if u.Query == "" {
		return u.Path
	}
	return u.Path + "?" + u.Query
}

// checkPools finds the pools and the options in them that have no effect, after their users have been read.
func (l *loader) checkPools() {
	for _, d := range l.poolList {
		if !d.isNamed {
			l.warnf(d.n.pos, "KZ-27", "%s is not used; write <connect>%s</connect> in a proxy or an http.proxy, or remove it", l.service(d.n), d.Service.Name)
		}
		if len(d.Users) == 0 || l.list.Failed() {
			continue
		}
		l.checkProtections(d.n, d.Users...)
		d.checkProbeHost(l)
		for _, c := range slices.Concat(d.properties.inOrder(), settingsOf(connectBlock, d.n.one("connect-options")).inOrder()) {
			if missed, ok := c.entry.missedBy(d.Prober()); ok && !slices.ContainsFunc(d.Users, c.entry.affects) && !l.reported(c.pos) {
				l.warnOutOfScope(d.n, c, cmp.Or(missed.warning, c.entry.outOfScope()))
			}
		}
	}
}

// withoutRepeatsInPools keeps only the first of the equal findings that a pool and its users have about a place in the
// pool.
func (l *loader) withoutRepeatsInPools(found Diagnostics) Diagnostics {
	seen := make(map[Diagnostic]bool)
	return slices.DeleteFunc(found, func(d Diagnostic) bool {
		_, text, isLabeled := strings.Cut(d.Text, `": `) // behind the name of the service
		if !isLabeled || !slices.ContainsFunc(l.poolList, func(p *poolDecl) bool { return p.n.holds(d.Pos) }) {
			return false
		}
		d.Text = text
		isRepeat := seen[d]
		seen[d] = true
		return isRepeat
	})
}
