package gateway

import (
	"cmp"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/backends/backenddrain"
	"github.com/kzfast/kzfast/internal/gateway/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/gateway/drain"
	"github.com/kzfast/kzfast/internal/gateway/listeners/hostwatch"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/members/returns"
	"github.com/kzfast/kzfast/internal/gateway/operators/management"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// shared is the state of the process that all its generations have in common, besides the engine. A reload copies none
// of it, and a binary upgrade copies the [components]. It refers only to the current generation, so that older ones can
// be garbage collected.
type shared struct {
	current atomic.Pointer[Gateway]

	// registry has the counters and the health of all that is configured: services, backends, accept URIs, sockets,
	// realms and the cluster. Each generation looks up its part while it is built.
	registry      registry.Registry
	names         *resolver.Resolver
	watches       outage.Watches
	network       *hostwatch.Watcher
	resumable     resume.Registry
	pending       front.PendingHandshakes
	owners        *returns.Owners
	relays        *backendrelay.Relays
	clientLimits  *clientlimit.Tables
	drain         *drain.Drainer
	backendDrains *backenddrain.Drains
	management    *management.Server
	report        *report.Reporter
	secret        []byte // secret is the key material for TLS session tickets.

	lifetime *tasks.Group   // lifetime has the tasks that run until Stop.
	panics   panics.Catcher // panics catches panics in the handlers for operators, probes and other members.

	availability sync.Mutex    // availability is held to decide which services take clients, and while a reload switches generations.
	refusing     bool          // A drain has closed all routes. It is guarded by availability.
	closedPorts  atomic.Uint32 // closedPorts is the accept.PortSet that a drain has closed. It is written under availability.
}

func newShared(o *Options) *shared {
	s := &shared{lifetime: tasks.New(), report: &report.Reporter{Log: o.Logger, Journal: new(record.Journal)}, clientLimits: clientlimit.NewTables(), owners: new(returns.Owners)}
	s.relays = backendrelay.New()
	s.names = cmp.Or(o.Resolver, new(resolver.Resolver))
	s.network = hostwatch.New(o.Logger, s.names)
	s.panics.Logger, s.panics.Tell = o.Logger, s.report.Panicked
	s.drain = drain.New(drainTarget{s}, drain.Options{Log: o.Logger, Tasks: s.lifetime, Panics: &s.panics, Resolver: s.names, Relays: s.relays})
	s.backendDrains = backenddrain.New(backenddrain.Options{Log: o.Logger, Tasks: s.lifetime, Panics: &s.panics, Workers: s.workers})
	return s
}

func (s *shared) reportSendTimeout(peer netip.AddrPort) {
	s.current.Load().refusals.AddSendTimeout(peer)
}

// relayResumeRequests lets this member relay resume requests to the members that own their sessions.
func (s *shared) relayResumeRequests(g *Gateway) {
	if joined := g.members.Joined; joined != nil {
		s.resumable.Owner = joined.Self().Instance
		s.owners.Start(joined, g.process.Engine.Loop(0), login.NewVouchers(g.cfg.Cluster.Keys), g.before == nil)
		s.lifetime.Go(func() { s.owners.Run(s.lifetime.Ctx) })
	}
}

func (s *shared) running() *Gateway { return s.current.Load() }

func (s *shared) workers() []*session.Worker { return s.running().traffic.Sessions }

func (s *shared) latestMigration() *reload.Migration { return s.running().migration }

// currentRoute returns the route of the running generation that is r or has replaced it, or nil.
func (s *shared) currentRoute(r *session.Route) *front.Route {
	g := s.running()
	if next, isRetired := g.migration.Replacement(r); isRetired {
		return next
	}
	return g.refusals.RouteOf(r)
}

// migrateLater moves a session that has just started on a retired route to the current route, once its service has
// opened it.
func (s *shared) migrateLater(w *session.Worker, c session.Session) {
	w.Loop.Post(reload.IfOpen(w, c, func() { s.latestMigration().Move(w, c) }))
}

func (s *shared) reportSlowDial(addr netip.AddrPort) { s.names.Unreachable(addr.Addr()) }

func (s *shared) silencePolicy() *backends.SilencePolicy {
	return &backends.SilencePolicy{
		Current: func() (*backends.Monitor, *tasks.Group) {
			g := s.current.Load()
			return g.backends, g.tasks
		},
		SilentFor: func(addr netip.AddrPort) time.Duration { return s.current.Load().listeners.Engine.SilentFor(addr) },
	}
}
