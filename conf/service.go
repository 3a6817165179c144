package conf

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
)

// A Service is one service element.
type Service struct {
	Name        string
	Description string
	Type        string // "echo", "balancer", ... as written after translation
	Tolerated   string // not "": the type is not built here, why; such a service has no sockets and publishes nothing
	Pos         Pos

	Accepts  []*Accept // in document order, without repetitions
	Connects []URI
	Balances []URI
	Pool     *Pool // whose addresses the Connects have; nil if they are the service's own

	// Of the proxy that takes the WebSockets of an http.proxy.
	Site          *Service // that http.proxy, whose pool of backends it shares; nil for a written service
	OnlyResumable bool     // it leaves those that do not ask for resumption to the http.proxy

	Weight int // kz:weight

	AcceptOptions  AcceptOptions
	ConnectOptions ConnectOptions

	// Protected: a request needs a login at Realm, and all RequireRoles; no
	// roles means any user who can log in. Without Protected, Realm is nil.
	Protected    bool
	ProtectedAt  Pos // the constraint, the realm's name, or else kz:forward.auth
	Realm        *Realm
	RequireRoles []string
	RealmName    string // as written, even where the namespace leaves it without force

	ForwardAuth ForwardAuth

	CrossSite []CrossSite       // by document order; origins are distinct
	MIME      map[string]string // extension in lower case to type; directory only

	Properties
	Responses Responses // its own; see also [Config.ResponseHeaders]

	inCluster   bool
	clientCAsAt Pos // the position of kz:client.ca-file
}

// An Accept is one accept URI with the socket it is served on.
type Accept struct {
	URI  URI
	Bind Bind
	// Unserved: a balancer's URI behind which this file has only services that are not started.
	Unserved bool
	Without  Carriers // of WebSocket conversations
	TLS      bool     // the socket speaks TLS: a secure URI whose ssl.encryption is not disabled
	Reversed bool     // clients come from an outer gateway: Bind.Pipe is a [Reversed.Pipe]
	Above    []string // the pipes of other names by which they come: their paths cover this one
	Asks     bool     // a meeting place over TLS whose names want or take certificates
	Pos      Pos
}

var balancedServices = scope{name: "services with a `balance` URI", includes: func(s *Service) bool { return len(s.Balances) > 0 }}

var serviceBlock = blockOf("service",
	row("name", Text, "", "Unique name").times(1, 1),
	row("description", Text, "", "Free text"),
	row("accept", URIValue, "", "Public URI that clients connect to. The host may be a [wildcard](hosts.md) such as `*.example.com`; `0.0.0.0` or `[::]` matches any host name").times(0, Many).perHost().needs(NewProcessForTunnels|NewProcessForUDP),
	row("connect", URIValue, "", "Backend URI, which may name a [Unix socket](unix-sockets.md) or a [pool](#pools). With several, `kz:connect.policy` chooses; a `broadcast` reads one working backend, or all UDP backends. `wse://` emulates the WebSocket over HTTP requests. On a reload, `proxy` clients keep their connection even to a removed backend, except over `wse`").times(0, Many).perHost().needs(NewProcessForTunnels),
	row("balance", URIValue, "", "URI of the balancer that sends clients to this service").times(0, Many),
	row("notify", URIValue, "", "Push notifications of a retired product").times(0, Many).as(Ignored, "push notifications (APNs) are not supported; remove it"),
	row("type", Name, "", "Service type").times(1, 1).breaking("X-5", "E-3"),
	holder("properties", nil, "Settings of the service type"),
	holder("accept-options", acceptBlock, "Options for client connections"),
	holder("connect-options", connectBlock, "Options for backend connections"),
	row("realm-name", Name, "", "Realm that authenticates the clients"),
	holder("authorization-constraint", constraintBlock, "Required roles. A user needs every role of every constraint").times(0, Many),
	holder("auth-constraint", constraintBlock, "old name").times(0, Many).aliasOf("authorization-constraint").until(NS201209),
	holder("mime-mapping", mimeBlock, "Content type for a file extension").times(0, Many),
	holder("cross-site-constraint", originBlock, "An allowed origin (CORS)").times(0, Many),
	row("kz:weight", Integer, "1", "Share of new clients under the `weighted` balancer policy. 0 counts as 1").within(0, 65535).on(balancedServices),
)

// defaultsBlock has what every service starts from (§8).
var defaultsBlock = blockOf("service-defaults",
	holder("properties", defaultPropertiesBlock, "Response headers and error pages for every service, overridden header by header and status by status"),
	holder("accept-options", acceptBlock, "Defaults for every service, overridden option by option"),
	holder("connect-options", connectBlock, "Defaults for every service, overridden option by option"),
	holder("mime-mapping", mimeBlock, "Content type for a file extension").times(0, Many),
)

func (l *loader) resolveServices() {
	l.defaults = l.root.one("service-defaults")
	l.cfg.Responses = l.resolveResponses(l.defaults)
	l.resolvePools()
	for _, n := range l.root.all("service") {
		if s := l.resolveService(n); s != nil {
			l.cfg.Services = append(l.cfg.Services, s)
			if ws := l.webSocketsOf(n, s); ws != nil {
				l.cfg.Services = append(l.cfg.Services, ws)
				if ws.Pool != nil {
					ws.Pool.Users = append(ws.Pool.Users, ws)
				}
			}
			l.checkOffloadedTLS(n, s)
			l.checkProtections(n, s)
			l.checkScopes(n, s)
			l.checkResumption(n, s)
		} else {
			l.unsure = true
		}
	}
	if l.defaults != nil {
		l.checkProtections(l.defaults, l.cfg.Services...)
	}
	l.checkPools()
	l.checkUnread(l.root)
}

// checkType is X-4, S-5 and the tolerated types of §12. It gives nil when the
// service cannot be looked at any further.
func (l *loader) checkType(n *node) *serviceType {
	name, ok := n.value("type")
	if !ok {
		return nil
	}
	at := n.one("type").pos
	t := l.typeOf(n)
	switch {
	case name == "session" && l.ns.is2012():
		return t
	case name == "session":
		l.errorf(at, "X-4", "%s: type %q no longer exists; remove the service", l.service(n), name)
	case strings.HasSuffix(name, "-extension") || strings.HasPrefix(name, "class:"):
		l.errorf(at, "S-5", "%s: Unrecognized service type: %s; services written in Java cannot be loaded, supported: %s", l.service(n), shown(name), knownTypes())
	case t == nil || t.state == Refused:
		l.errorf(at, "S-5", "%s: Unrecognized service type: %s; type %q is not supported; supported: %s", l.service(n), shown(name), shown(name), knownTypes())
	case t.state == Ignored && l.o.Strict:
		l.errorf(at, "KZ-4", "%s: Unrecognized service type: %s; type %q is not available in kzfast (%s) and -strict is set; remove the service", l.service(n), name, name, t.note)
	default:
		return t
	}
	return nil
}

func (l *loader) resolveService(n *node) *Service {
	t := l.checkType(n)
	if t == nil {
		return nil
	}
	s := &Service{Type: t.name, Pos: n.pos, inCluster: l.cfg.Cluster != nil}
	if t.state != Served {
		s.Tolerated = strings.TrimSuffix(t.note, "; remove the service")
	}
	s.Name, _ = n.value("name")
	s.Description, _ = n.value("description")
	s.Weight = settingsOf(serviceBlock, n).integer("kz:weight")
	l.resolveOptions(n, s)
	l.resolveAccepts(n, s, t)
	l.resolveClientCAs(n, s)
	l.checkMessageSize(n, s)
	if c := poolConnect(n); c != nil && t.may("connect") {
		l.joinPool(n, c, s, t)
	} else if t.may("connect") {
		s.Connects = l.serviceURIs(n, "connect", t, func(u URI, c *node) { l.carried(n, c, s.ConnectOptions.Transports, u) })
	}
	if t.name == "balancer" && len(n.all("balance")) > 0 {
		// E-8 would say the same with less reason.
		l.errorf(n.one("balance").pos, "H-6", "%s: a balancer cannot be behind another balancer; remove <balance>", l.service(n))
	} else {
		s.Balances = l.serviceURIs(n, "balance", t, func(u URI, c *node) { l.balances[use{s, u}] = c.pos })
	}
	l.resolveAccess(n, s)
	l.resolveForwardAuth(n, s)
	if t.name == managementSNMP && !s.Protected {
		s.Tolerated = "it has no realm that is enforced, and nobody may manage a gateway without a login"
		l.warnf(n.pos, "KZ-10", "%s: %s; the service is not started: add a <realm-name> and an <authorization-constraint>", l.service(n), s.Tolerated)
	}
	if t.state != Served {
		l.skipped(n, s, t)
	}
	if s.Tolerated == "" {
		l.resolveProperties(n, s, t)
		l.resolveReversed(n, s)
		l.checkWildcards(n, s)
		l.checkPathWildcards(n, s)
	}
	return s
}

// withoutIdle makes warnings of errors in services that are not started anyway: they keep no other from its
// clients.
func (l *loader) withoutIdle(found Diagnostics) Diagnostics {
	if l.o.Strict || l.root == nil || !found.Failed() {
		return found
	}
	for _, n := range l.root.all("service") {
		if t := l.typeOf(n); t == nil || t.state != Ignored {
			continue
		}
		for i, d := range found {
			if d.Severity == Error && n.holds(d.Pos) {
				found[i].Severity = Warning
			}
		}
	}
	return found
}

// skipped tells of a service that is not started, and what becomes of its clients.
func (l *loader) skipped(n *node, s *Service, t *serviceType) {
	clients := ""
	if len(s.Balances) > 0 {
		clients = ", clients of " + uris(s.Balances) + " get 404 until another member has a service there"
	}
	l.warnf(n.one("type").pos, "KZ-4", "%s: Unrecognized service type: %s; type %q is not available in kzfast (%s), the service is not started%s; %s",
		l.service(n), t.name, t.name, s.Tolerated, clients, cmp.Or(t.instead, "remove it"))
}

// resolveAccepts reads accept URIs and gives each its socket.
func (l *loader) resolveAccepts(n *node, s *Service, t *serviceType) {
	seen := make(map[URI]*Accept)
	for _, c := range n.all("accept") {
		u, ok := l.serviceURI(n, c, t)
		if !ok {
			continue
		}
		without := oldSchemeOf(c.text).without | s.AcceptOptions.Without
		if before := seen[u]; before != nil { // wse and wsn, say, are one accept in two ways
			if before.Without&without == before.Without {
				l.repeated(n, c, u)
			}
			before.Without &= without
			continue
		}
		a := &Accept{URI: u, Without: without, Pos: c.pos}
		seen[u] = a
		if carrier, ok := l.carried(n, c, s.AcceptOptions.Transports, u); ok {
			a.bindTo(carrier, &s.AcceptOptions)
			s.Accepts = append(s.Accepts, a)
		}
	}
}

// serviceURI reads one URI of a service and holds its scheme against the type.
func (l *loader) serviceURI(n, c *node, t *serviceType) (URI, bool) {
	u, ok := l.checkedURI(n, c, t)
	l.unsure = l.unsure || !ok
	return u, ok
}

func (l *loader) checkedURI(n, c *node, t *serviceType) (URI, bool) {
	if c.bad {
		return URI{}, false
	}
	if hasSeveralURIs(c.text) && (c.name != "connect" || !strings.Contains(c.text, "?")) {
		l.errorf(c.pos, "U-1", "%s: <%s> has several URIs: %s; write an element for each", l.service(n), c.name, shown(c.text))
		return URI{}, false
	}
	if _, _, isPool := cutPool(c.text); isPool {
		l.errorf(c.pos, "KZ-27", "%s: %s %s cannot name a pool here; write it as the only <connect> of a service, outside its <properties>", l.service(n), c.name, shown(c.text))
		return URI{}, false
	}
	var u URI
	var err error
	if c.name == "connect" {
		u, err = l.parseConnect(c.text, t)
	} else {
		u, err = ParsePattern(c.text)
	}
	if fault, ok := errors.AsType[*uriError](err); ok {
		l.errorf(c.pos, fault.rule, "%s: %s %v", l.service(n), c.name, err)
		return URI{}, false
	}
	if c.name != "connect" {
		u.Host = strings.TrimSuffix(u.Host, ".") // the same host; for a connect it says how to look it up
		if u.Path, err = matchPath(u.Path); err != nil {
			l.errorf(c.pos, "U-1", "%s: %s %s: %v", l.service(n), c.name, shown(c.text), err)
			return URI{}, false
		}
	}
	allowed := t.accepts
	if c.name == "connect" {
		allowed = t.connects
		u.Emulated = emulates(c.text)
	}
	if c.name == "accept" && u.Query != "" {
		l.errorf(c.pos, "U-6", "%s: accept %s has a query; remove it, requests match with any query", l.service(n), u)
		return URI{}, false
	}
	if t.name == "balancer" && c.name == "accept" && !slices.Contains(balancerSchemes, u.Scheme) {
		l.errorf(c.pos, "H-7", "balancer %s: Invalid protocol in the balancer: %s: cannot balance scheme %s (%s); use ws, wss, http, https or sse", quotedName(n), u.Scheme, u.Scheme, u)
		return URI{}, false
	}
	if c.name != "balance" && allowed != nil && !slices.Contains(allowed, u.Scheme) {
		l.errorf(c.pos, "U-3", "%s: type %q cannot %s %s: scheme %s is not supported there; use one of: %s", l.service(n), t.name, c.name, u, u.Scheme, list(allowed))
		return URI{}, false
	}
	return u, true
}

// several finds a second URI behind the first one.
var several = regexp.MustCompile(`(?i)[,;\s]\s*(?:wss?|https?|grpcs?|sse|tcp|ssl|tls|udp|pipe)://`)

func hasSeveralURIs(text string) bool {
	return strings.ContainsAny(text, ",; \t\n\f\r") && several.MatchString(text)
}

func quotedName(n *node) string {
	name, _ := n.value("name")
	return `"` + shown(name) + `"`
}

// serviceURIs reads all children of that tag, without repetitions, and tells
// each once.
func (l *loader) serviceURIs(n *node, tag string, t *serviceType, told func(URI, *node)) []URI {
	var out []URI
	seen := make(map[URI]bool)
	for _, c := range n.all(tag) {
		u, ok := l.serviceURI(n, c, t)
		switch {
		case !ok:
		case seen[u]:
			l.repeated(n, c, u)
		default:
			out, seen[u] = append(out, u), true
			if told != nil {
				told(u, c)
			}
		}
	}
	return out
}

func (l *loader) repeated(n, c *node, u URI) {
	l.warnf(c.pos, "KZ-7", "%s: %s %s is written twice and counts once; remove one", l.service(n), c.name, u)
}

// LoginTLS reports whether a login server is asked over TLS for the service.
func (s *Service) LoginTLS() bool {
	return s.Tolerated == "" && (s.ForwardAuth.Server.Secure() || s.Protected && slices.ContainsFunc(s.Realm.Modules, func(m *LoginModule) bool { return m.TLS }))
}
