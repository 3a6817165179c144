package reload

import (
	"log/slog"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/front"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
)

// A successor describes what happens to the sessions of one old route after a reload or a binary upgrade.
type successor struct {
	from          *RetiredRoute
	route         *front.Route             // route is the new route, or nil if the service was removed.
	balanced      []*front.Route           // balanced has a route of each service behind the new route, if that is a balancer.
	change        *RuleChange              // change is nil if the new rules affect no client.
	continues     bool                     // continues is set if the new service can take over open sessions.
	claims        session.ClaimHolder      // claims is the new service, if it counts requests toward backend limits.
	closingRoutes map[*Cause]*closingRoute // closingRoutes has a route for each cause for which sessions may be closed.
}

// A closingRoute counts the sessions that are closed for one cause. An upgrade restores them on this route, whose
// service closes them at once.
type closingRoute struct {
	front.Route
	clients atomic.Int64
}

func newSuccessor(l *Catalog, from *RetiredRoute, realmsNow map[string]*wire.Realm) *successor {
	s, r := &successor{from: from, closingRoutes: make(map[*Cause]*closingRoute)}, &from.route
	now := l.ReplacementRoute(r)
	if now == nil {
		s.addClosingRoute(&ServiceRemoved, &front.Route{Route: session.Route{Accept: r.Accept, Name: r.Service}})
		return s
	}
	service := l.ServiceOf(now)
	s.route, s.continues = now, adoptsSessions(service)
	s.claims, s.balanced = service.Claims, l.balancedBy(now)
	s.setChange(CompareRules(r.Rules, l.RulesOf(now), from.realms, realmsNow))
	return s
}

// setChange records the change of access rules v, which may be nil. For each cause for which v may reject a session, it
// adds a stand-in route that closes and counts such sessions.
func (s *successor) setChange(v *RuleChange) {
	s.change = v
	if v != nil {
		for _, f := range closeCauses {
			s.addClosingRoute(f, s.route)
		}
	}
}

func (s *successor) addClosingRoute(f *Cause, r *front.Route) {
	from := r.Service
	if s.change != nil && !s.change.sameType() {
		from = nil // A service of another type would treat the client as a new one.
	}
	e := &closingRoute{Route: front.Route{
		Route:  session.Route{Accept: r.Accept, Name: r.Name, Path: r.Path, Options: r.Options, Service: closingService{*f, from}},
		Events: r.Events, Authenticator: r.Authenticator, Origins: r.Origins,
	}}
	s.closingRoutes[f] = e
}

// assignRoute returns the route on which an upgrade restores a session: the new one, or a [closingRoute], which counts
// it.
func (s *successor) assignRoute(k *session.Snapshot) *front.Route {
	f := &ServiceRemoved
	if s.route != nil {
		f = s.change.CheckSession(k)
	}
	if f == nil {
		return s.route
	}
	e := s.closingRoutes[f]
	e.clients.Add(1)
	return &e.Route
}

// countClosed counts a client that is closed for the given cause.
func (s *successor) countClosed(why *Cause) {
	if e := s.closingRoutes[why]; e != nil {
		e.clients.Add(1)
	} else {
		countAt(&s.route.Route, why)
	}
}

// countAt counts a closed client in the counters of r, for the causes that have no [closingRoute].
func countAt(r *session.Route, why *Cause) {
	switch why {
	case &notContinued:
		r.Lost.Add(1)
	case &AddressDenied:
		r.Denied.Add(1)
	case &CertificateUntrusted:
		r.Untrusted.Add(1)
	}
}

// routeForCounters returns the route that takes over the traffic counters of the old one.
func (s *successor) routeForCounters() *session.Route {
	if s.route == nil {
		return &s.closingRoutes[&ServiceRemoved].Route.Route
	}
	return &s.route.Route
}

// countClosedClients logs how many clients the new configuration has closed on the routes in list, adds them to closed
// by reason, and returns the total.
func countClosedClients(log *slog.Logger, list []*successor, closed map[string]int) (all int) {
	count := func(r *front.Route, f *Cause, n int64) {
		if n > 0 {
			all += int(n)
			closed[f.Reason] += int(n)
			log.Info("clients closed", "service", r.Name, "uri", r.Accept, "reason", f.Reason, "code", int(f.Code), "clients", n)
		}
	}
	for _, s := range list {
		for f, e := range s.closingRoutes {
			count(&e.Route, f, e.clients.Load())
		}
		if s.route != nil {
			count(s.route, &notContinued, s.route.Lost.Swap(0)) // Swap avoids counting twice if several old routes lead here.
			count(s.route, &AddressDenied, s.route.Denied.Swap(0))
			count(s.route, &CertificateUntrusted, s.route.Untrusted.Swap(0))
		}
	}
	return all
}

// adoptsSessions reports whether s can take over the open sessions of its predecessor. An HTTP service has none to take
// over.
func adoptsSessions(s *Service) bool {
	_, ok := s.Handler.(session.Continuer)
	return ok || s.Handler == nil
}
