package gateway

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/backends/backenddrain"
	"github.com/kzfast/kzfast/internal/gateway/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/listeners/refusals"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/operators/management"
	"github.com/kzfast/kzfast/internal/gateway/operators/traffic"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/service/directory"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// services holds the services of one generation, with indexes to find them and their routes.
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
	acme      *acme.Manager      // acme is nil without automatic certificates.
	files     *directory.Memory  // files is the file cache of all directory services, or nil if there is none.
	secrets   *directory.Secrets // secrets has the files that directory services must not serve, or is nil if there is no such service.

	catalog     *reload.Catalog // catalog describes the services to reloads and upgrades.
	accepts     *accept.Index
	centers     []*management.CommandCenter
	list        []*service
	pools       []*service // pools has the named pools that are in use.
	status      statusIndex
	byConf      map[*conf.Service]*service
	byAccept    map[*conf.Accept]*front.Route
	byName      map[string]*service
	renamed     map[string]*service     // renamed maps a name in the previous configuration to the service, or to nil if it was removed.
	routeOf     map[string]*front.Route // routeOf is keyed by canonical accept URI.
	authServers map[authServerKey]*httpproxy.Handler
	accepted    map[string]int // accepted counts the routes that have each accept URI.
}

func newServices(g *Gateway) *services {
	n := len(g.cfg.Services)
	return &services{
		shared: g.shared, cfg: g.cfg, log: g.log, members: g.members, listeners: g.listeners, traffic: g.traffic, refusals: g.refusals, tunnels: g.tunnels,
		byConf: make(map[*conf.Service]*service, n), byName: make(map[string]*service, n), renamed: make(map[string]*service),
		authServers: make(map[authServerKey]*httpproxy.Handler), byAccept: make(map[*conf.Accept]*front.Route, n),
		routeOf: make(map[string]*front.Route, n), accepted: make(map[string]int, n), relayed: g.relayed, accepts: accept.NewIndex(g.cfg),
	}
}

// byPreviousName returns the service that had that name in the previous configuration, or nil if it is gone.
func (l *services) byPreviousName(name string) *service {
	if s, known := l.renamed[name]; known {
		return s
	}
	return l.byName[name] // A snapshot lists only the services that have routes.
}

// newName returns the current name of a service of the previous configuration, or "" if it was removed.
func (l *services) newName(name string) string {
	if s := l.byPreviousName(name); s != nil {
		return s.conf.Name
	}
	return ""
}

// drainable returns the backends that an operator can take out of rotation: those of proxy and http.proxy, and those
// of pools, both as each service uses them and as the pool lists them. The pools come last, so that the log names them.
func (l *services) drainable() []backenddrain.Backend {
	list := make([]backenddrain.Backend, 0, len(l.list))
	for _, s := range slices.Concat(l.list, l.pools) {
		run, ok := s.run.(idleCloser)
		if !ok {
			continue
		}
		for _, b := range l.backendOwner(s.conf).backends.List {
			d := backenddrain.Backend{Backend: b.Backend, Service: s.conf.Name, Transport: b.Transport(), Replacements: b.Replacements}
			if s.conf.Pool != nil {
				d.Pool = s.conf.Pool.Service.Name
			}
			if s.conf.UsesPool() {
				d.ListedAs, d.AddressURI = b.UsedBy(s.conf)
				d.CloseIdle = func() {} // The pool closes those of all its services.
			} else {
				d.ListedAs, d.AddressURI, d.CloseIdle = b.ListedAs(), b.AddressURI, run.CloseIdle
			}
			list = append(list, d)
		}
	}
	return list
}

// closeSessions closes all current sessions of s with the WebSocket close code 1001 (going away).
func (l *services) closeSessions(s *service) {
	session.CloseMatching(l.traffic.Sessions, wsproto.CodeGoingAway, func(w *session.Worker, c session.Session) bool {
		a, open := w.About(c)
		return open && l.traffic.ServiceOf[a.Route.Latest()] == s.conf
	})
}

// A statusIndex lists what the member's status reads every second, which a walk through thousands of services would
// make expensive.
type statusIndex struct {
	balancerRoutes, otherRoutes []*session.RouteState
	managers                    []*conf.Service // managers has the management.snmp services.
}

func (x *statusIndex) addRoute(c *conf.Service, s *session.RouteState) {
	if c.Type == "balancer" {
		x.balancerRoutes = append(x.balancerRoutes, s)
	} else {
		x.otherRoutes = append(x.otherRoutes, s)
	}
}

func sumSessions(states []*session.RouteState) (n int) {
	for _, s := range states {
		n += s.Sessions()
	}
	return n
}

// open returns the number of open sessions.
func (l *services) open() int { return l.served() + sumSessions(l.status.balancerRoutes) }

// served returns the number of open sessions, excluding those of balancer services. A session that a balancer relays is
// counted by the member that serves it.
func (l *services) served() int { return sumSessions(l.status.otherRoutes) }

// closedTo returns the services whose origin rules must change to admit the web origin page at r. The service of r
// comes first, followed by each service that is linked to it through a balancer and refuses that origin too.
func (l *services) closedTo(r *front.Route, page string) []*conf.Service {
	own := l.traffic.ServiceOf[&r.Route]
	list := []*conf.Service{own}
	for _, s := range l.list {
		if s.conf == own || !linked(own, s.conf) && !linked(s.conf, own) {
			continue
		}
		for _, a := range s.conf.Accepts {
			to := l.byAccept[a]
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

// linked reports whether balancer sends its clients to the service s.
func linked(balancer, s *conf.Service) bool {
	return slices.ContainsFunc(balancer.Accepts, func(a *conf.Accept) bool { return slices.Contains(s.Balances, a.URI) })
}

// RouteAt implements [reload.Index].
func (l *services) RouteAt(uri string) *front.Route { return l.routeOf[uri] }

// ConfigOf implements [reload.Index].
func (l *services) ConfigOf(r *session.Route) *conf.Service { return l.traffic.ServiceOf[r] }

// ConfigByPreviousName implements [reload.Index].
func (l *services) ConfigByPreviousName(name string) *conf.Service {
	if s := l.byPreviousName(name); s != nil {
		return s.conf
	}
	return nil
}

// A service is one running service element.
type service struct {
	conf       *conf.Service
	ws         session.Service                                // ws is nil for balancers and HTTP services.
	newHandler func(a *conf.Accept) (loophttp.Handler, error) // newHandler returns the HTTP handler for one accept URI. It is nil unless the service serves HTTP.
	protocols  []string                                       // protocols are the subprotocols that the service itself speaks.
	pass       bool                                           // The service accepts any subprotocol that the client offers.
	handshake  session.HandshakeFunc                          // handshake is nil unless a backend responds to the handshakes of clients.
	isCenter   bool                                           // The service's handler is the Command Center.
	routes     []*front.Route

	*serviceState
	forwardAuth *front.ForwardAuth // forwardAuth is nil without kz:forward.auth.
	authProxy   runner             // authProxy is the proxy to the authentication server, unless another service owns it.

	run      runner // run is nil if the service has nothing to start.
	stopped  sync.Once
	backends backends.Service
}

// A runner is a service with background work, such as health checks or a feed subscription.
type runner interface {
	// Activate makes this service take over from its counterpart in the previous configuration. The event loops are
	// paused during the call.
	Activate()
	Start()
	// Stop ends the background work. Resources that the service's active counterpart in another configuration uses stay
	// open.
	Stop()
}

// eachRunner calls f for each runner of the service.
func (s *service) eachRunner(f func(runner)) {
	for _, r := range [...]runner{s.authProxy, s.run} {
		if r != nil {
			f(r)
		}
	}
}

func (s *service) start() { s.eachRunner(runner.Start) }

func (s *service) stop() { s.stopped.Do(func() { s.eachRunner(runner.Stop) }) }

func (s *service) sessions() (n int) {
	for _, r := range s.routes {
		n += r.Sessions()
	}
	return n
}

// unbind closes the service's routes to new sessions, or reopens them.
func (s *service) unbind(closed bool) {
	for _, r := range s.routes {
		r.Unbound.Store(closed)
	}
}

// pool returns the service's upstream pool, or nil if it has none.
func (s *service) pool() *upstream.Pool {
	if r, ok := s.run.(interface{ Pool() *upstream.Pool }); ok {
		return r.Pool()
	}
	return nil
}

// upstreams returns the backends of the service, including the sources of a broadcast.
func (s *service) upstreams() []*upstream.Backend {
	if r, ok := s.run.(interface{ BackEnds() []*upstream.Backend }); ok {
		return r.BackEnds()
	}
	if p := s.pool(); p != nil {
		return p.Backends()
	}
	return nil
}

// isHealthy reports whether the service has a backend that is up and not drained, or needs none. It is safe for any
// goroutine.
func (s *service) isHealthy() bool {
	p := s.pool()
	return p == nil || p.Healthy()
}

// monitorHealth starts health checks, so that isHealthy stays current without client traffic. It is safe for any
// goroutine.
func (s *service) monitorHealth() {
	if p := s.pool(); p != nil {
		p.Monitor()
	}
}

// A cause is why a service starts or stops taking clients.
type cause uint8

const (
	byProcess  cause = iota // The process starts or stops.
	byUpstream              // The backends have gone down or recovered.
	byAdmin                 // An operator has stopped or started the service.
	byDrain                 // A drain of the member has begun or ended.
	numCauses
)

// These are the values of the metric label "reason" for each cause.
var (
	bindReasons   = [numCauses]string{"start", "upstream", "admin", "drain"}
	unbindReasons = [numCauses]string{"stop", "upstream", "admin", "drain"}
)

// A presence records whether a service takes clients, and counts the changes by cause. It is safe for any goroutine.
type presence struct {
	up             atomic.Bool
	binds, unbinds [numCauses]atomic.Uint64
}

// set records whether the service accepts clients, and counts a change under the given cause.
func (p *presence) set(up bool, why cause) {
	switch {
	case p.up.Swap(up) == up:
	case up:
		p.binds[why].Add(1)
	default:
		p.unbinds[why].Add(1)
	}
}

// updatePresence updates the metrics of whether s takes clients, and attributes any change to why.
func (s *service) updatePresence(why cause) {
	drains := slices.ContainsFunc(s.routes, func(r *front.Route) bool { return r.Draining.Load() })
	s.presence.set(!drains && !s.withdrawn.Load(), why)
}
