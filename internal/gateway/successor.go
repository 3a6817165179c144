package gateway

import (
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A successor is where the conversations of a route of the old process go on.
type successor struct {
	route     *front.Route // nil: nowhere
	review    *review
	continues bool                  // the service of route takes over conversations, if it has any
	site      session.ClaimHolder   // that service, if it counts requests with their backends
	partings  map[*farewell]*ending // for those that do not go on
}

// An ending is the route of conversations that end for one reason.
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

// successors are where the conversations of each route of s go on, by its number.
func (l *services) successors(s *state) []*successor {
	l.unpace(s.Routes)
	list, realms := make([]*successor, len(s.Routes)), realmsOf(l.cfg)
	for i := range s.Routes {
		list[i] = l.successorOf(&s.Routes[i], s.Realms, realms)
		if now := list[i].route; now != nil {
			for _, e := range list[i].partings {
				l.traffic.ServiceOf[&e.Route.Route] = l.traffic.ServiceOf[&now.Route]
			}
		}
	}
	return list
}

func (l *services) successorOf(r *keptRoute, realms, realmsNow map[string]*keptRealm) *successor {
	s := &successor{partings: make(map[*farewell]*ending)}
	now := l.nextRoute(r)
	if now == nil {
		s.end(&serviceGone, &front.Route{Route: session.Route{Accept: r.Accept, Name: r.Service}})
		return s
	}
	service := l.byConf[l.traffic.ServiceOf[&now.Route]]
	s.route, s.continues = now, service.continues()
	s.site, _ = service.run.(session.ClaimHolder)
	if s.review = newReview(r.Rules, l.rulesOf(now), realms, realmsNow); s.review != nil {
		for _, f := range farewells {
			s.end(f, now)
		}
	}
	return s
}

// unpace has the new routes remove a rate that the old ones have set on their sockets. No client may use them yet.
func (l *services) unpace(old []keptRoute) {
	for i, now := range l.nextRoutes(old) {
		if now != nil && old[i].Paced && now.Options.Tune == nil {
			now.Options.Tune = accept.Pace(accept.Unpaced)
		}
	}
}

// nextRoute returns the route that serves the clients of r now: that of the same service and accept URI, or else any of
// that URI. It returns nil if there is none.
func (l *services) nextRoute(r *keptRoute) *front.Route {
	if s := l.formerly(r.Service); s != nil {
		if i := slices.IndexFunc(s.routes, func(now *front.Route) bool { return now.Accept == r.Accept }); i >= 0 {
			return s.routes[i]
		}
	}
	return l.routeOf[r.Accept]
}

func (s *successor) end(f *farewell, r *front.Route) {
	from := r.Service
	if s.review != nil && !s.review.sameType() {
		from = nil // it would begin with the client
	}
	e := &ending{Route: front.Route{
		Route:  session.Route{Accept: r.Accept, Name: r.Name, Path: r.Path, Options: r.Options, Service: parting{*f, from}},
		Events: r.Events, Guard: r.Guard, Origins: r.Origins, Strict: r.Strict,
	}}
	s.partings[f] = e
}

// of returns the route of a conversation. That of one that does not go on says goodbye.
func (s *successor) of(k *session.Kept) *front.Route {
	f := &serviceGone
	if s.route != nil {
		f = s.review.of(k)
	}
	if f == nil {
		return s.route
	}
	e := s.partings[f]
	e.clients.Add(1)
	return &e.Route
}

// count notes that a client is closed.
func (s *successor) count(why *farewell) {
	if e := s.partings[why]; e != nil {
		e.clients.Add(1)
	} else {
		countAt(&s.route.Route, why)
	}
}

// countAt notes that a client of r is closed for a reason that no [review] finds.
func countAt(r *session.Route, why *farewell) {
	switch why {
	case &notContinued:
		r.Lost.Add(1)
	case &addressDenied:
		r.Denied.Add(1)
	case &certificateWithdrawn:
		r.Untrusted.Add(1)
	}
}

// counts is the route to which belongs what was counted before.
func (s *successor) counts() *session.Route {
	if s.route == nil {
		return &s.partings[&serviceGone].Route.Route
	}
	return &s.route.Route
}

// countEndings adds the clients that a change has cost the connection to closed, by reason, and
// returns their number.
func countEndings(log *slog.Logger, list []*successor, closed map[string]int) (all int) {
	count := func(r *front.Route, f *farewell, n int64) {
		if n > 0 {
			all += int(n)
			closed[f.reason] += int(n)
			log.Info("clients closed", "service", r.Name, "uri", r.Accept, "reason", f.reason, "code", int(f.code), "clients", n)
		}
	}
	for _, s := range list {
		for f, e := range s.partings {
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

// Farewell is for relays, which have no receiver that a service could close.
func (p parting) Farewell() (wsproto.Code, string) { return p.code, p.reason }

var nobody = &front.Route{Route: session.Route{Service: parting{farewell: serviceGone}}}
