package gateway

import (
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A successor says what becomes of the conversations of one old route, after a reload or an upgrade.
type successor struct {
	from      *retiredRoute
	route     *front.Route            // the new route; nil if the configuration has none for them
	review    *review                 // finds the clients that the new route does not admit; nil if no change concerns them
	continues bool                    // the service of route takes over conversations, if it has any
	site      session.ClaimHolder     // that service, if it counts requests with their backends
	endings   map[*closeCause]*ending // the routes of the conversations that are closed, by close code and reason
}

// An ending counts the conversations that are closed for one reason. An upgrade restores them on its route, whose service
// closes them at once.
type ending struct {
	front.Route
	clients atomic.Int64
}

// routes lists the routes of all services. A snapshot names a route by its index here.
func (l *services) routes() (list []*front.Route) {
	for _, s := range l.list {
		list = append(list, s.routes...)
	}
	return list
}

// describeRoutes describes each of [services.routes] to the next generation or process.
func (l *services) describeRoutes() (list []keptRoute) {
	for _, s := range l.list {
		paced, connects := accept.Limited(s.conf.AcceptOptions.MaximumOutboundRate) > 0, identityOf(s.conf).connects
		for _, r := range s.routes {
			list = append(list, keptRoute{r.Name, r.Accept, l.rulesOf(r), paced, connects})
		}
	}
	return list
}

// routeNumbers are the indexes of [services.routes].
type routeNumbers map[*session.Route]int

func (l *services) numberRoutes() routeNumbers {
	numbers := make(routeNumbers)
	for i, r := range l.routes() {
		numbers[&r.Route] = i
	}
	return numbers
}

// of returns -1 for a route that a reload has removed.
func (numbers routeNumbers) of(r *session.Route) int {
	if n, ok := numbers[r.Latest()]; ok {
		return n
	}
	return -1
}

// nextRoutes returns the nextRoute of each.
func (l *services) nextRoutes(old []keptRoute) (list []*front.Route) {
	for i := range old {
		list = append(list, l.nextRoute(&old[i]))
	}
	return list
}

// successors returns the successor of each route in the snapshot s, by its number.
func (l *services) successors(s *state) []*successor {
	l.clearPacing(s.Routes)
	list, realms := make([]*successor, len(s.Routes)), realmsOf(l.cfg)
	for i, from := range retiredRoutes(s.Routes, s.Realms) {
		list[i] = l.successorOf(from, realms)
		if now := list[i].route; now != nil {
			for _, e := range list[i].endings {
				l.traffic.ServiceOf[&e.Route.Route] = l.traffic.ServiceOf[&now.Route]
			}
		}
	}
	return list
}

func (l *services) successorOf(from *retiredRoute, realmsNow map[string]*keptRealm) *successor {
	s, r := &successor{from: from, endings: make(map[*closeCause]*ending)}, &from.route
	now := l.nextRoute(r)
	if now == nil {
		s.addEnding(&serviceGone, &front.Route{Route: session.Route{Accept: r.Accept, Name: r.Service}})
		return s
	}
	service := l.byConf[l.traffic.ServiceOf[&now.Route]]
	s.route, s.continues = now, service.continues()
	s.site, _ = service.run.(session.ClaimHolder)
	s.setReview(newReview(r.Rules, l.rulesOf(now), from.realms, realmsNow))
	return s
}

// setReview gives s its review, which may be nil, and an ending for each result of that.
func (s *successor) setReview(v *review) {
	if s.review = v; v != nil {
		for _, f := range closeCauses {
			s.addEnding(f, s.route)
		}
	}
}

// clearPacing has the new routes remove a rate that the old ones have set on their sockets. No client may use them yet.
func (l *services) clearPacing(old []keptRoute) {
	for i, now := range l.nextRoutes(old) {
		if now != nil && old[i].Paced && now.Options.Tune == nil {
			now.Options.Tune = accept.Pace(accept.Unpaced)
		}
	}
}

// nextRoute returns the route that serves the clients of r now: that of the same service and accept URI, or else any of
// that URI. It returns nil if there is none.
func (l *services) nextRoute(r *keptRoute) *front.Route {
	first := l.routeOf[r.Accept]
	if s := l.formerly(r.Service); s != nil && first != nil && (first.Name != s.conf.Name || first.Accept != r.Accept) {
		if i := slices.IndexFunc(s.routes, func(now *front.Route) bool { return now.Accept == r.Accept }); i >= 0 {
			return s.routes[i]
		}
	}
	return first
}

func (s *successor) addEnding(f *closeCause, r *front.Route) {
	from := r.Service
	if s.review != nil && !s.review.sameType() {
		from = nil // it would begin with the client
	}
	e := &ending{Route: front.Route{
		Route:  session.Route{Accept: r.Accept, Name: r.Name, Path: r.Path, Options: r.Options, Service: parting{*f, from}},
		Events: r.Events, Guard: r.Guard, Origins: r.Origins, Strict: r.Strict,
	}}
	s.endings[f] = e
}

// assignRoute returns the route on which an upgrade restores a conversation: the new one, or an [ending], which counts it.
func (s *successor) assignRoute(k *session.Kept) *front.Route {
	f := &serviceGone
	if s.route != nil {
		f = s.review.of(k)
	}
	if f == nil {
		return s.route
	}
	e := s.endings[f]
	e.clients.Add(1)
	return &e.Route
}

// countClosed notes that a client is closed.
func (s *successor) countClosed(why *closeCause) {
	if e := s.endings[why]; e != nil {
		e.clients.Add(1)
	} else {
		countAt(&s.route.Route, why)
	}
}

// countAt notes that a client of r is closed for a reason that no [review] finds.
func countAt(r *session.Route, why *closeCause) {
	switch why {
	case &notContinued:
		r.Lost.Add(1)
	case &addressDenied:
		r.Denied.Add(1)
	case &certificateWithdrawn:
		r.Untrusted.Add(1)
	}
}

// routeForCounters returns the route that takes over the traffic counters of the old one.
func (s *successor) routeForCounters() *session.Route {
	if s.route == nil {
		return &s.endings[&serviceGone].Route.Route
	}
	return &s.route.Route
}

// countEndings adds the clients that a change has cost the connection to closed, by reason, and
// returns their number.
func countEndings(log *slog.Logger, list []*successor, closed map[string]int) (all int) {
	count := func(r *front.Route, f *closeCause, n int64) {
		if n > 0 {
			all += int(n)
			closed[f.reason] += int(n)
			log.Info("clients closed", "service", r.Name, "uri", r.Accept, "reason", f.reason, "code", int(f.code), "clients", n)
		}
	}
	for _, s := range list {
		for f, e := range s.endings {
			count(&e.Route, f, e.clients.Load())
		}
		if s.route != nil {
			count(s.route, &notContinued, s.route.Lost.Swap(0)) // several may have this successor
			count(s.route, &addressDenied, s.route.Denied.Swap(0))
			count(s.route, &certificateWithdrawn, s.route.Untrusted.Swap(0))
		}
	}
	return all
}

// CloseCause is for relays, which have no receiver that a service could close.
func (p parting) CloseCause() (wsproto.Code, string) { return p.code, p.reason }

// removedRoute closes the restored conversations whose route an earlier reload had removed.
var removedRoute = &front.Route{Route: session.Route{Service: parting{closeCause: serviceGone}}}
