package gateway

import (
	"log/slog"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/backends/backenddrain"
	"github.com/kzfast/kzfast/internal/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/listeners/refusals"
	"github.com/kzfast/kzfast/internal/members"
	"github.com/kzfast/kzfast/internal/operators/management"
	"github.com/kzfast/kzfast/internal/operators/traffic"
	"github.com/kzfast/kzfast/internal/service/directory"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/tunnels"
	"github.com/kzfast/kzfast/wsproto"
)

// services are those that a gateway runs.
type services struct {
	*shared
	cfg       *conf.Config
	log       *slog.Logger
	members   *members.Members
	listeners *accept.Listeners
	traffic   *traffic.Traffic
	refusals  *refusals.Counter
	tunnels   *tunnels.Tunnels
	relayed   *backendrelay.Services
	acme      *acme.Manager     // nil without
	files     *directory.Memory // of all directories; nil without one

	accepts     *accept.Index
	centers     []*management.CommandCenter
	list        []*service
	byConf      map[*conf.Service]*service
	byName      map[string]*service
	renamed     map[string]*service     // by its name in the previous configuration; nil for one that is gone
	routeOf     map[string]*front.Route // by canonical accept URI
	authServers map[authServerKey]*httpproxy.Handler
	accepted    map[string]int // how many routes have each accept URI
}

func newServices(g *Gateway) *services {
	return &services{
		shared: g.shared, cfg: g.cfg, log: g.log, members: g.members, listeners: g.listeners, traffic: g.traffic, refusals: g.refusals, tunnels: g.tunnels,
		byConf: make(map[*conf.Service]*service), byName: make(map[string]*service), renamed: make(map[string]*service),
		authServers: make(map[authServerKey]*httpproxy.Handler),
		routeOf:     make(map[string]*front.Route), accepted: make(map[string]int), relayed: g.relayed, accepts: accept.NewIndex(g.cfg),
	}
}

// formerly returns the service that had that name in the previous configuration, or nil if it is gone.
func (l *services) formerly(name string) *service {
	if s, known := l.renamed[name]; known {
		return s
	}
	return l.byName[name] // a snapshot describes only the services that have routes
}

// newName returns the name of the service that formerly finds, or "".
func (l *services) newName(name string) string {
	if s := l.formerly(name); s != nil {
		return s.conf.Name
	}
	return ""
}

// drainable returns the backends that an operator can take out of rotation: those of proxy and http.proxy.
func (l *services) drainable() (list []backenddrain.Backend) {
	for _, s := range l.list {
		run, ok := s.run.(interface{ CloseIdle() })
		if !ok {
			continue
		}
		for _, b := range s.backends.List {
			list = append(list, backenddrain.Backend{Backend: b.Backend, Service: s.conf.Name, ListedAs: b.ListedAs(), AddressURI: b.AddressURI, CloseIdle: run.CloseIdle})
		}
	}
	return list
}

// closeOf ends the conversations that a service has now.
func (l *services) closeOf(s *service) {
	session.CloseThose(l.traffic.Sessions, wsproto.CodeGoingAway, func(w *session.Worker, c session.Session) bool {
		a, open := w.About(c)
		return open && l.traffic.ServiceOf[a.Route.Latest()] == s.conf
	})
}

// open is the number of open sessions.
func (l *services) open() int {
	n := 0
	for _, s := range l.list {
		n += s.sessions()
	}
	return n
}

// served is the number of sessions of our own services. Those that balancers
// relay to other members count there.
func (l *services) served() int {
	n := 0
	for _, s := range l.list {
		if s.conf.Type != "balancer" {
			n += s.sessions()
		}
	}
	return n
}

// closedTo lists the services that a client of r meets and that refuse its page: that of r first.
func (l *services) closedTo(r *front.Route, page string) []*conf.Service {
	own := l.traffic.ServiceOf[&r.Route]
	list := []*conf.Service{own}
	for _, s := range l.list {
		if s.conf == own || !linked(own, s.conf) && !linked(s.conf, own) {
			continue
		}
		for a, to := range s.byAccept {
			if d := origin.Decide(to.Origins, &origin.Request{
				Method: []byte("GET"), Origin: []byte(page), Host: []byte(a.URI.Authority()), Secure: a.URI.Secure(),
			}); d.Verdict == origin.Refuse {
				list = append(list, s.conf)
				break
			}
		}
	}
	return list
}

// linked tells whether a balancer sends its clients to a service.
func linked(balancer, s *conf.Service) bool {
	return slices.ContainsFunc(balancer.Accepts, func(a *conf.Accept) bool { return slices.Contains(s.Balances, a.URI) })
}

// RouteAt implements [catalog.Index].
func (l *services) RouteAt(uri string) *front.Route { return l.routeOf[uri] }

// ConfigOf implements [catalog.Index].
func (l *services) ConfigOf(r *session.Route) *conf.Service { return l.traffic.ServiceOf[r] }

// ConfigByPreviousName implements [catalog.Index].
func (l *services) ConfigByPreviousName(name string) *conf.Service {
	if s := l.formerly(name); s != nil {
		return s.conf
	}
	return nil
}
