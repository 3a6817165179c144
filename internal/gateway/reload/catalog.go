package reload

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A [Catalog] lists the services and routes of one generation, which is all that a gateway builds from one
// configuration. Reloads, upgrades and their dry runs use it to match the old routes to the new ones.

// A Service is what a reload or an upgrade needs to know about a running service.
type Service struct {
	Config  *conf.Service
	Routes  []*front.Route
	Handler session.Service     // Handler serves its sessions. It is nil for a balancer or an HTTP service.
	Claims  session.ClaimHolder // Claims is nil unless the service counts requests toward its backends' limits.
	Pool    *upstream.Pool      // Pool is nil if the service dials no backend.
}

// A Catalog lists the services and routes that were built from one configuration. A reload uses it to match old routes
// to new ones.
type Catalog struct {
	list   []*Service
	byConf map[*conf.Service]*Service
	index  Index
}

// An Index looks up the routes and service configurations of a gateway for a [Catalog].
type Index interface {
	// RouteAt returns the first route with that accept URI, or nil.
	RouteAt(uri string) *front.Route
	// ConfigOf returns the configuration of the service that r belongs to, or nil.
	ConfigOf(r *session.Route) *conf.Service
	// ConfigByPreviousName returns the service that had that name in the previous configuration, or nil if it is gone.
	ConfigByPreviousName(name string) *conf.Service
}

// NewCatalog returns the catalog of the given services, whose routes must all have been built.
func NewCatalog(list []*Service, index Index) *Catalog {
	l := &Catalog{list: list, index: index, byConf: make(map[*conf.Service]*Service)}
	for _, s := range list {
		l.byConf[s.Config] = s
	}
	return l
}

// All returns the services in the order of the configuration.
func (l *Catalog) All() []*Service { return l.list }

// ServiceOf returns the service that r belongs to, or nil.
func (l *Catalog) ServiceOf(r *front.Route) *Service { return l.byConf[l.index.ConfigOf(&r.Route)] }

// balancedBy returns one route of each service behind the balancer r.
func (l *Catalog) balancedBy(r *front.Route) (routes []*front.Route) {
	if r.Balancer == nil {
		return nil
	}
	for _, s := range l.list {
		if len(s.Routes) > 0 && slices.ContainsFunc(s.Config.Balances, func(u conf.URI) bool { return u.String() == r.Accept }) {
			routes = append(routes, s.Routes[0])
		}
	}
	return routes
}

// ByPreviousName returns the service that had that name in the previous configuration, or nil if it is gone.
func (l *Catalog) ByPreviousName(name string) *Service {
	return l.byConf[l.index.ConfigByPreviousName(name)]
}

// EachPool calls fn with the backend pool of each service that has one.
func (l *Catalog) EachPool(fn func(*upstream.Pool)) {
	for _, s := range l.list {
		if p := s.Pool; p != nil {
			fn(p)
		}
	}
}

// PauseInput stops the reading of broadcast sources and UDP sockets, until resume is called.
func (l *Catalog) PauseInput(listeners *accept.Listeners) (resume func()) {
	var held []func()
	for _, s := range l.list {
		if h, ok := s.Handler.(holder); ok {
			held = append(held, h.Hold())
		}
	}
	held = append(held, accept.Upgrade{Listeners: listeners}.HoldDatagrams()...)
	return func() {
		for _, resume := range held {
			resume()
		}
	}
}

// A holder is a service with goroutines that post work to the event loops.
type holder interface {
	// Hold waits until the goroutines have posted their current work, and pauses them until resume is called.
	Hold() (resume func())
}

// Routes lists the routes of all services. A snapshot refers to a route by its index in this list.
func (l *Catalog) Routes() (list []*front.Route) {
	for _, s := range l.list {
		list = append(list, s.Routes...)
	}
	return list
}

// DescribeRoutes returns the service name, URI, access rules and backends of each route, in the order of
// [Catalog.Routes]. A reload or a binary upgrade compares them with the new configuration.
func (l *Catalog) DescribeRoutes() (list []wire.Route) {
	for _, s := range l.list {
		paced, connects := accept.RateLimit(s.Config.AcceptOptions.MaximumOutboundRate) > 0, IdentityOf(s.Config).connects
		for _, r := range s.Routes {
			list = append(list, wire.Route{Service: r.Name, Accept: r.Accept, Rules: l.RulesOf(r), Paced: paced, Connects: connects})
		}
	}
	return list
}

// ReplacementRoutes maps each old route to the route that replaces it, or to nil: see [Catalog.ReplacementRoute].
func (l *Catalog) ReplacementRoutes(old []wire.Route) (list []*front.Route) {
	for i := range old {
		list = append(list, l.ReplacementRoute(&old[i]))
	}
	return list
}

// ReplacementRoute returns the route that replaces r, a route of the previous configuration. It prefers one with the
// same service and accept URI, and otherwise takes any with that URI. It returns nil if there is none.
func (l *Catalog) ReplacementRoute(r *wire.Route) *front.Route {
	first := l.index.RouteAt(r.Accept)
	s := l.ByPreviousName(r.Service)
	if s == nil || first == nil {
		return first
	}
	if first.Name != s.Config.Name || first.Accept != r.Accept {
		if i := slices.IndexFunc(s.Routes, func(now *front.Route) bool { return now.Accept == r.Accept }); i >= 0 {
			return s.Routes[i]
		}
	}
	return first
}

// ClearRateLimits handles send rate limits that a reload has removed. Open sockets still carry the limit of their old
// route, so it makes the new route reset them. It must be called before the new routes serve clients.
func (l *Catalog) ClearRateLimits(old []wire.Route) {
	for i, now := range l.ReplacementRoutes(old) {
		if now != nil && old[i].Paced && now.Options.Tune == nil {
			now.Options.Tune = accept.Pace(accept.Unpaced)
		}
	}
}
