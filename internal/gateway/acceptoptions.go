package gateway

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members/returns"
	"github.com/kzfast/kzfast/internal/kaazing"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// routeFor returns the route of an accept URI of a service, and creates it on first use. All sockets of the URI share
// the route. If several services have the URI, routeOf maps it to the first one's route.
func (g builder) routeFor(c *conf.Service, a *conf.Accept) (*front.Route, error) {
	s := g.services.byConf[c]
	if r := g.services.byAccept[a]; r != nil {
		return r, nil
	}
	r, err := g.newRoute(s, a)
	if err != nil {
		return nil, fmt.Errorf("%s: service %q: %w", c.Pos, c.Name, err)
	}
	for _, uri := range []string{r.Accept, r.Direct} {
		if g.services.routeOf[uri] == nil {
			g.services.routeOf[uri] = r
		}
	}
	g.services.byAccept[a] = r
	s.routes = append(s.routes, r)
	g.services.status.addRoute(c, r.State)
	return r, nil
}

func (g builder) newRoute(s *service, a *conf.Accept) (_ *front.Route, err error) {
	c := s.conf
	o, uri := &c.AcceptOptions, a.URI.String()
	isHTTP := s.newHandler != nil && (s.ws == nil || balance.ClassOf(a.URI.Scheme) == balance.HTTP)
	r := &front.Route{
		Route: session.Route{
			State: g.routeState(uri), Balanced: len(c.Balances) > 0,
			Accept: uri, Name: c.Name, Path: a.URI.Path, Service: g.logins.WithTimeout(s.ws, c),
			Options: session.Options{
				Limits:         wsproto.Limits{MaxMessage: o.MaximumMessageSize, NoUTF8: !o.UTF8},
				Inactivity:     o.InactivityTimeout,
				PendingLimit:   int(o.MaximumPendingBytes),
				HeldLimit:      int(o.MaximumHeldBytes),
				Plain:          o.Compression != mode.GatewayCompression,
				ForwardControl: c.Proxy != nil && c.Proxy.ForwardControl,
			},
		},
		Direct: g.members.Direct(a.URI).String(),
		Events: s.ws != nil && balance.ClassOf(a.URI.Scheme) == balance.SSE, SecureURL: g.services.accepts.Sibling(c, a),
		Handshake:     s.handshake,
		ForwardAuth:   s.forwardAuth,
		Forwards:      s.handshake != nil && c.ConnectOptions.ClientRequest,
		Sticky:        stickiness(s),
		AllowsUnusual: c.Redirect != nil || c.FixedResponse != nil,
		Redirects:     c.Redirect != nil,
		MaxBody:       o.BodyMax,
		KeepAlive:     o.KeepaliveTimeout,
		Subprotocols:  websocket.Subprotocols{Own: s.protocols, Pass: s.pass || o.Protocols != nil, Passed: o.Protocols, TokenMarker: tokenMarker(c)},
		Compression:   o.Compression == mode.GatewayCompression,
		Compresses:    o.HTTPCompression && (c.HTTPProxy != nil || c.Directory != nil),
		GRPC:          c.IsGRPC(),
		NoPlain:       a.Without&conf.Native != 0,
		NoServer:      !o.ServerHeader,
	}
	r.Request, r.NoConventions = requestRules(c), o.NoConventions
	r.Request.Foreign = accept.EditOf(conf.HeaderChanges{Remove: g.services.accepts.ForeignIdentity(c)})
	r.Options.Reserves = reservedHeaders(c, &r.Request)
	if c.FixedResponse != nil && c.FixedResponse.Status >= http.StatusBadRequest {
		r.RefusalStatus = c.FixedResponse.Status
	}
	r.HasWildcard = a.URI.IsWildcard()
	r.BackendCompression = r.Forwards && o.Compression == mode.BackendCompression
	s.setShared(r, a)
	returns.Configure(r, c, g.scope)
	if c.Protected {
		r.SessionTimeout = c.Realm.SessionTimeout
	}
	if r.Options.Clients = g.clientLimits.Limits(accept.ClientRulesOf(c)); r.Options.Clients != nil {
		r.Options.Limited = g.refusals.Limited(r)
	}
	if r.Rate = accept.RateLimit(o.MaximumOutboundRate); r.Rate > 0 {
		r.Options.Tune = accept.Pace(r.Rate)
	}
	r.Rendezvous = g.tunnels.AcceptorOf(c)
	isPlain := r.Rendezvous != nil || r.NoConventions
	r.Extension = kaazing.Options{
		Strict: o.WSEStrict, NoExtended: isPlain || a.Without&conf.Extended != 0, NoEmulated: isPlain || a.Without&conf.Emulated != 0, NoCookieAPI: isPlain || !o.CookieAPI,
	}
	if c.Type == "balancer" {
		r.Balancer, r.Subpaths = g.balancers.NewBalancer(r, c, a), g.services.accepts.Subpaths(a.URI)
	}
	r.Origins = accept.NewPolicy(c, a)
	r.Origins.Bridged = g.cfg.Gateway.BridgeDirectory != ""
	g.refusals.Watch(r, c, a)
	g.traffic.ServiceOf[&r.Route] = c
	gd, err := g.logins.NewGuard(c)
	if err != nil {
		return nil, err
	}
	if gd != nil {
		r.Authenticator = gd
	}
	var handler loophttp.Handler
	if isHTTP {
		if handler, err = s.newHandler(a); err != nil {
			return nil, err
		}
		r.Handler, r.IsHTTPProxy, r.Admin = handler, c.HTTPProxy != nil, s.isCenter
		r.ForwardsDots = r.IsHTTPProxy && c.HTTPProxy.ForwardsDots
	}
	r.Ownership = accept.OwnershipOf(r, c, a, s.routes)
	g.services.accepts.SetResponses(r, c)
	if r.Balancer != nil {
		r.ServesRoot = accept.BalancerServesRoot(g.cfg, a.URI, g.routesOf)
	} else {
		r.ServesRoot = accept.ServesRoot(r, c, a, handler)
	}
	return r, nil
}

// setShared sets the fields of r, the route of a, that depend on all accept URIs of the service. They are computed for
// the first route, and reused for later ones.
func (s *service) setShared(r *front.Route, a *conf.Accept) {
	if len(s.routes) == 0 {
		r.Hosts, r.Aliases, r.Mount = accept.HostsOf(s.conf), returns.AliasesOf(s.conf), mountOf(s.conf, a)
		return
	}
	first := s.routes[0]
	if r.Hosts, r.Aliases, r.Mount = first.Hosts, first.Aliases, first.Mount; r.Path != first.Path {
		r.Mount = mountOf(s.conf, a)
	}
}

// routesOf returns the routes that have been made for a service.
func (g builder) routesOf(c *conf.Service) []*front.Route {
	if s := g.services.byConf[c]; s != nil {
		return s.routes
	}
	return nil
}

// mountOf returns the value of [front.Route].Mount for the accept a of an http.proxy: its connect URIs, separated by
// spaces, with the accept's path cut off the end of each. It returns "" if a connect URI does not end in that path.
func mountOf(c *conf.Service, a *conf.Accept) string {
	if c.HTTPProxy == nil {
		return ""
	}
	var roots []string
	for _, u := range c.Connects {
		root, ok := strings.CutSuffix(strings.TrimSuffix(u.String(), "/"), strings.TrimSuffix(a.URI.Path, "/"))
		if !ok {
			return ""
		}
		roots = append(roots, root)
	}
	return strings.Join(roots, " ")
}
