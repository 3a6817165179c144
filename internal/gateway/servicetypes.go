package gateway

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/service/broadcast"
	"github.com/kzfast/kzfast/internal/service/echo"
	"github.com/kzfast/kzfast/internal/service/fixed"
	"github.com/kzfast/kzfast/internal/service/proxy"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// makers maps each supported service type to its constructor. Package conf has rejected or skipped any other type.
var makers = map[string]func(g *Gateway, s *service) error{
	"balancer":      makeBalancer,
	"echo":          makeEcho,
	"proxy":         makeProxy,
	"amqp.proxy":    makeProxy,
	"broadcast":     makeBroadcast,
	"directory":     makeDirectory,
	"http.proxy":    makeHTTPProxy,
	"http.redirect": makeRedirect,
	"http.response": makeFixedResponse,

	"management.snmp": makeSNMP,
}

// makeBalancer sets up a balancer service. It accepts any subprotocol, because the member that serves the client
// chooses one.
func makeBalancer(_ *Gateway, s *service) error {
	s.pass = true
	return nil
}

func makeEcho(_ *Gateway, s *service) error {
	s.ws, s.newHandler = echo.New(echo.Options{Repeat: s.conf.Echo.Repeat}), sameHandler(echo.HTTPHandler{})
	return nil
}

// sameHandler returns a function that gives the same handler for every accept URI.
func sameHandler(handler loophttp.Handler) func(*conf.Accept) (loophttp.Handler, error) {
	return func(*conf.Accept) (loophttp.Handler, error) { return handler, nil }
}

func makeRedirect(_ *Gateway, s *service) error {
	p := s.conf.Redirect
	s.newHandler = func(a *conf.Accept) (loophttp.Handler, error) {
		return fixed.NewRedirect(fixed.RedirectOptions{Location: p.Location, Status: p.Status, CacheControl: p.CacheControl, KeepPath: p.KeepPath, Accept: a.URI.Path, Host: a.URI.Host})
	}
	return nil
}

func makeFixedResponse(_ *Gateway, s *service) error {
	p := s.conf.FixedResponse
	s.newHandler = sameHandler(fixed.NewResponse(p.Status, p.Content.Type, p.Content.Body))
	return nil
}

// upstreamOptions returns the options for backend selection and health checks of the service c.
func upstreamOptions(s *service, g *Gateway) upstream.Options {
	c, u := s.conf, s.conf.Upstream()
	view := upstream.ViewOptions{Accepts: reload.AcceptsOf(c), OnLimit: limitReporter(s.outcomes())}
	if p := g.services.poolOf(c); p != nil {
		o := p.options
		o.ViewOptions, o.Pool = view, p.pool
		return o
	}
	var hosts []string
	for _, connect := range c.Connects {
		hosts = append(hosts, c.Carrier(connect).URI.Host)
	}
	return upstream.Options{
		Policy: u.Policy, Sticky: u.Hash, Weights: u.Weights, Maximum: u.Maximum, Rate: u.Rate, Unpaced: u.Unpaced, ActiveChecks: u.HasActiveCheck(),
		Handshakes: u.Handshakes, RetryStatus: u.RetryStatus, Redials: g.cfg.Gateway.BackendRedials, RetryDuration: u.RetryDuration,
		ProbeInterval: u.Check.Interval, ProbeTimeout: backends.ProbeTimeout(c), ProbeFailures: u.Check.Failures, ProbePasses: u.Check.Passes,
		SlowStart: u.SlowStart, DrainKeepsSessions: u.DrainKeepsSessions, RefuseUnhealthy: u.RefuseUnhealthy, Resolver: g.names, Hosts: hosts,
		Cookie:      stickyCookie(&u.Cookie),
		ViewOptions: view,
		Shared: upstream.Shared{
			SilentFor: func(addr netip.AddrPort) time.Duration { return g.process.Engine.SilentFor(addr) },
			Watches:   &g.watches,
		},
		DNSRetention: max(u.DNSRetention, time.Nanosecond), // For the pool, 0 would mean the longest retention.
	}
}

// limitReporter returns the callback with which a backend pool records in r that a client has failed at the connection
// limit (isMaximum) or at the rate limit. It returns nil if r is nil.
func limitReporter(r *outcomes.Recorder) func(isMaximum bool) {
	if r == nil {
		return nil
	}
	return func(isMaximum bool) {
		if isMaximum {
			r.NoteLimit(outcomes.MaximumLimit)
		} else {
			r.NoteLimit(outcomes.RateLimit)
		}
	}
}

// requestEdit returns the header changes that a service applies to requests to its backends, or nil if there are none.
func requestEdit(o *conf.HeaderOptions) *headers.Edit {
	e := &headers.Edit{User: o.User, Roles: o.Roles, ClientIP: o.ClientIP, Prefix: o.Prefix}
	for _, h := range o.Claims {
		e.Claims = append(e.Claims, headers.ClaimField(h))
	}
	return withChanges(e, o.Request)
}

// requestRules returns the rules by which the service c handles the request headers that its backend may trust.
func requestRules(c *conf.Service) (r headers.Rules) {
	switch p := cmp.Or(c.Site, c).HTTPProxy; {
	case p != nil:
		injects := p.InjectsForwarded() || c.Site != nil && p.DescribesWebSockets
		r = headers.Rules{Edit: requestEdit(&p.Headers), FiltersForwarding: injects || p.UseForwarded == mode.Exclude}
		if injects {
			r.Injected = headers.InjectedBy(p.OmitsForwarded)
		}
	case c.Proxy != nil:
		r = headers.Rules{Edit: requestEdit(&c.Proxy.Headers), FiltersForwarding: true, Injected: headers.InHandshake}
	}
	r.BehindGateway = c.AcceptOptions.BehindGateway
	if r.Edit != nil {
		if r.Edit.User != "" {
			r.UserFields = []string{r.Edit.User}
		}
		for _, f := range r.Edit.Claims {
			r.UserFields = append(r.UserFields, f.Name)
		}
	}
	for _, name := range c.ForwardAuth.Headers {
		if slices.ContainsFunc(c.ForwardAuth.Users, func(user string) bool { return headers.Alike(name, user) }) {
			r.UserFields = append(r.UserFields, name)
		}
	}
	return r
}

// reservedHeaders returns the function for [session.Options].Reserves, which matches the request headers that clients
// of c may not set.
func reservedHeaders(c *conf.Service, r *headers.Rules) func(name []byte) bool {
	return func(name []byte) bool {
		return r.Edit.Drops(name) || r.FiltersForwarding && headers.DescribesClient(name) ||
			slices.ContainsFunc(c.ForwardAuth.Headers, func(listed string) bool { return headers.Alike(name, listed) })
	}
}

// responseEdit returns the header changes that a service applies to responses to its clients, or nil if there are none.
func responseEdit(cfg *conf.Config, c *conf.Service) *headers.Edit {
	if len(c.Accepts) == 0 { // This is the proxy to an authentication server, whose responses the gateway reads itself.
		return nil
	}
	regular, _ := cfg.ResponseHeaders(c)
	return accept.EditOf(regular)
}

// withChanges adds the header changes c to e. It returns nil if the result changes no header.
func withChanges(e *headers.Edit, c conf.HeaderChanges) *headers.Edit {
	if fixed := accept.EditOf(c); fixed != nil {
		e.Set, e.Remove = fixed.Set, fixed.Remove
	}
	if e.Set == nil && e.Remove == nil && !e.NeedsLogin() && !e.NeedsSource() {
		return nil
	}
	return e
}

// tokenMarker returns the WebSocket subprotocol name after which clients of c may list a login token, or "" if there is
// none.
func tokenMarker(c *conf.Service) string {
	if !c.Protected {
		return ""
	}
	return c.Realm.Subprotocol
}

// makeProbe returns the health check for a backend of c. A panic in it counts as a failure.
func makeProbe(g *Gateway, c *conf.Service, u conf.URI, path *dialer.Path) upstream.ProbeFunc {
	return func(ctx context.Context, addr netip.AddrPort) error {
		return g.panics.Run("health check of backend "+u.String(), func() error { return g.dial.Probe(c, u, path)(ctx, addr) })
	}
}

func makeProxy(g *Gateway, s *service) error {
	c := s.conf
	o := proxy.Options{
		State:      registry.LookupFunc(g.scope, s.serviceState, func() *proxy.State { return proxy.NewState(g.loops()) }),
		Workers:    func() []*session.Worker { return g.traffic.Sessions },
		MaxPending: int(c.Proxy.MaximumPendingBytes),
		MaxMessage: int(min(c.AcceptOptions.MaximumMessageSize, 1<<30)),
		Strategy:   c.Proxy.ConnectStrategy, Prepared: c.Proxy.PreparedConnections,
		Outage:   c.Proxy.Outage,
		Failures: &s.failures, Outcomes: s.outcomes(),
		Handover: c.Proxy.Handover, Wait: c.Proxy.HandoverWait, ReplayBytes: int(c.Proxy.HandoverMemory),
		Logger:   g.log.With("service", c.Name),
		Upstream: upstreamOptions(s, g),
		Request:  requestEdit(&c.Proxy.Headers),

		ForwardEmptyClose: c.Proxy.ForwardControl, BackendCompression: c.AcceptOptions.Compression == mode.BackendCompression,
	}
	if most := c.Proxy.MaximumRecoveryInterval; most > 0 {
		o.Upstream.MaxBackoff, o.Upstream.OnAvailability = most, func(up bool) { g.backendsChanged(up, s.serviceState) }
	}
	redirects := c.ConnectOptions.MaximumRedirects
	if c.ConnectOptions.ClientRequest && !c.ConnectOptions.NoOrigin {
		redirects = 0 // Redirects are passed on to the client.
	}
	for i, u := range c.Connects {
		path, err := backendPath(g, c, i)
		if err != nil {
			return err
		}
		t := proxy.Target{
			Addrs: g.dial.Addrs(c, u), URI: u.String(), WebSocket: g.dial.Dialing(u, c, redirects), Path: path,
			Dial: g.dial.DialContext, Probe: makeProbe(g, c, u, path), Reversed: c.Carrier(u).Reversed,
		}
		if balance.ClassOf(u.Scheme) == balance.HTTP {
			if t.HTTP, err = u.URL(); err != nil {
				return err
			}
			t.Redirects, t.DialRedirect = c.ConnectOptions.MaximumRedirects, g.dial.RedirectDialer(c)
		}
		o.Targets = append(o.Targets, t)
	}
	if c.ConnectOptions.ProxyProtocol {
		o.Preamble, o.RequestPreamble = backends.ProxyHead, backends.RequestHead
	}
	o.Forwarding = proxy.Forwarding{Client: c.ConnectOptions.ClientRequest, PublicHost: c.ConnectOptions.PublicHost, Hidden: hiddenCookies(c)}
	o.Forwarding.RequestIDHeader, o.Forwarding.NoConventions = g.cfg.Gateway.RequestIDHeader, c.AcceptOptions.NoConventions
	if c.ConnectOptions.NoOrigin {
		o.Forwarding.IsUnchecked, o.Forwarding.NoOrigin, o.Forwarding.KeepsForwarded = accept.UncheckedPages(c), true, c.AcceptOptions.BehindGateway
	}
	s.pass = true
	if c.Type == "amqp.proxy" && c.AcceptOptions.Protocols == nil {
		s.protocols = []string{amqpProtocol, ""}
	}
	if c.Site != nil {
		shareHTTPProxy(&o, g.services.byConf[c.Site])
	}
	p := proxy.New(o)
	s.ws, s.newHandler, s.run = p, sameHandler(p.HTTPHandler()), p
	if (o.Forwarding.Client || o.Strategy == mode.Immediate && o.Preamble == nil) && p.CanForwardHandshake() || o.Upstream.Cookie != nil {
		s.handshake = p.ForwardHandshake
	}
	return nil
}

// shareHTTPProxy configures a proxy service to serve the WebSockets of an http.proxy, with the same upstream pool.
// Without kz:handover, it also takes that proxy's timeouts.
func shareHTTPProxy(o *proxy.Options, httpProxy *service) {
	p := httpProxy.conf.HTTPProxy
	o.HTTPProxy, o.Upstream.OnLimit = httpProxy.run.(proxy.HTTPProxy), limitReporter(httpProxy.outcomes())
	if o.Handover != mode.NoHandover {
		return
	}
	const forever = 100 * 365 * 24 * time.Hour
	o.Wait = cmp.Or(p.ResponseTimeout, forever)
	for _, t := range o.Targets {
		t.WebSocket.ConnectTimeout, t.WebSocket.ResponseTimeout = p.ConnectTimeout, p.ResponseTimeout
	}
}

// amqpProtocol is the WebSocket subprotocol that AMQP clients in a browser request (protocol.md §1.7).
const amqpProtocol = "amqp/0.9.1"

func makeBroadcast(g *Gateway, s *service) error {
	c := s.conf
	o := broadcast.Options{
		State:     registry.LookupFunc(g.scope, s.serviceState, func() *broadcast.State { return broadcast.NewState(g.loops()) }),
		Workers:   func() []*session.Worker { return g.traffic.Sessions },
		Interface: c.ConnectOptions.UDPInterface,
		// A configured delay of 0 means the shortest possible delay.
		ReconnectDelay: max(c.Broadcast.ReconnectDelay, time.Millisecond),
		Resume:         broadcast.Resume{Bytes: int(c.Broadcast.Resume), Skew: c.Broadcast.ResumeSkew},
		Bounds:         broadcast.Bounds{End: c.Broadcast.MessageEnd, Length: c.Broadcast.MessageLength},
		EchoClients:    c.Broadcast.EchoClients, MaxPending: int(c.Broadcast.MaximumPendingBytes),
		DropOldest: c.Broadcast.DropOldest, Logger: g.log.With("service", c.Name),
	}
	if c.Broadcast.ResumeIgnore != "" {
		o.Resume.Ignore = regexp.MustCompile(c.Broadcast.ResumeIgnore) // Package conf has validated the expression.
	}
	for _, u := range c.Connects {
		path, err := g.dial.Path(c, u)
		if err != nil {
			return err
		}
		o.BackEnds = append(o.BackEnds, broadcast.BackEnd{
			URI: u.String(), Addrs: g.dial.Addrs(c, u), WebSocket: g.dial.Dialing(u, c, c.ConnectOptions.MaximumRedirects), Path: path, UDP: c.Carrier(u).URI.Scheme == "udp",
		})
	}
	b := broadcast.New(o)
	s.ws, s.run = b, b
	return nil
}

// buildServices builds every service of the configuration. A service that the previous generation also had inherits its
// state.
func (g builder) buildServices(previous *Gateway) error {
	var old []reload.Identity
	if previous != nil {
		old = reload.IdentitiesOf(previous.cfg)
	} else if g.before != nil {
		old = reload.IdentitiesOfRoutes(g.before.Routes)
	}
	var former map[string]string
	if len(old) > 0 {
		former = reload.FormerNames(old, reload.IdentitiesOf(g.cfg))
	}
	l := g.services
	for _, o := range old {
		l.renamed[o.Name] = nil
	}
	if err := g.buildPools(); err != nil {
		return err
	}
	for _, c := range g.cfg.Services {
		if c.Tolerated != "" {
			continue // The configuration's diagnostics report it.
		}
		s := &service{conf: c, serviceState: new(serviceState)}
		if name, ok := former[c.Name]; ok {
			l.renamed[name] = s
			if previous != nil {
				s.serviceState = previous.services.byName[name].serviceState
			}
		}
		if err := g.buildService(s); err != nil {
			return fmt.Errorf("%s: service %q: %w", c.Pos, c.Name, err)
		}
		l.list, l.byConf[c], l.byName[c.Name] = append(l.list, s), s, s
		if p := l.poolOf(c); p != nil {
			p.users = append(p.users, s)
		}
	}
	return nil
}

func (g builder) buildService(s *service) error {
	s.backends = backends.Service{Config: s.conf, Withdrawn: &s.withdrawn, Log: g.log}
	switch build := makers[s.conf.Type]; {
	case s.conf.Type == conf.ReverseType: // The route of a rendezvous URI leads to the tunnels.
		return nil
	case build == nil:
		return fmt.Errorf("type %q is not supported", s.conf.Type)
	default:
		if err := build(g.Gateway, s); err != nil {
			return err
		}
		if err := g.buildForwardAuth(s); err != nil {
			return err
		}
		return g.enableRelay(s)
	}
}

// enableRelay sets up kz:connect.relay for s, if it has that option. The service can then reach its backends through
// other members, and relay their connections in turn.
func (g builder) enableRelay(s *service) error {
	if !s.conf.RelaysBackends() || s.conf.UsesPool() || g.cfg.Cluster == nil || len(g.cfg.Cluster.Keys) == 0 {
		return nil
	}
	return g.relayed.Add(&backendrelay.Service{
		Config: s.conf, Pool: s.pool(), Withdrawn: &s.withdrawn, CloseIdle: s.run.(idleCloser).CloseIdle,
		State: registry.Lookup[backendrelay.ServiceState](g.scope, s.serviceState),
		Path:  func(u conf.URI) (*dialer.Path, error) { return g.dial.Path(s.conf, u) },
	})
}

// A routeKey is the registry key of a route's state. The accept URI alone is not unique, because several services may
// use it with different bind addresses.
type routeKey struct {
	accept string
	nth    int
}

// routeState returns the state of a route that survives reloads. It is keyed by the accept URI, so it stays with the
// URI and its clients even if a reload assigns the URI to another service.
func (g builder) routeState(uri string) *session.RouteState {
	key := routeKey{uri, g.services.accepted[uri]}
	g.services.accepted[key.accept]++
	return registry.Lookup[session.RouteState](g.scope, key)
}
