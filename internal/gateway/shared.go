package gateway

import (
	"cmp"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/backends"
	"github.com/kzfast/kzfast/internal/backends/backenddrain"
	"github.com/kzfast/kzfast/internal/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/listeners/hostwatch"
	"github.com/kzfast/kzfast/internal/login"
	"github.com/kzfast/kzfast/internal/members/returns"
	"github.com/kzfast/kzfast/internal/operators/report"
	"github.com/kzfast/kzfast/internal/reload/registry"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// shared is the state of the process, which all its generations have in common besides the engine. A reload copies none of
// it, and an upgrade copies the [components]. It reaches the generations only through current, so that the collector
// frees the others.
type shared struct {
	current atomic.Pointer[Gateway]

	// registry has the counters and the health of all that is configured: services, backends, accept URIs, sockets, realms
	// and the cluster. Each generation looks up its part while it is built.
	registry      registry.Registry
	names         *resolver.Resolver
	network       *hostwatch.Watcher
	resumable     resume.Registry
	pending       front.PendingHandshakes
	owners        *returns.Owners
	relays        *backendrelay.Relays
	clientLimits  *clientlimit.Tables
	drain         *drain
	backendDrains *backenddrain.Drains
	management    *management
	report        *report.Reporter
	secret        []byte // for session tickets

	lifetime *tasks.Group   // ends with Stop
	panics   panics.Catcher // of whatever answers operators, probes and other members

	availability sync.Mutex // held to decide which services take clients, and while a reload switches generations
	refusing     bool       // a drain has closed all routes
}

func newShared(o *Options) *shared {
	s := &shared{lifetime: tasks.New(), report: &report.Reporter{Log: o.Logger, Journal: new(record.Journal)}, clientLimits: clientlimit.NewTables(), owners: new(returns.Owners)}
	s.relays = backendrelay.New()
	s.names = cmp.Or(o.Resolver, new(resolver.Resolver))
	s.network = hostwatch.New(o.Logger, s.names)
	s.panics.Logger, s.panics.Tell = o.Logger, s.report.Panicked
	s.drain = &drain{shared: s, log: o.Logger}
	s.backendDrains = backenddrain.New(backenddrain.Options{Log: o.Logger, Tasks: s.lifetime, Panics: &s.panics, Workers: s.drain.workers})
	return s
}

func (s *shared) reportSendTimeout(peer netip.AddrPort) {
	s.current.Load().refusals.AddSendTimeout(peer)
}

// relayReturns lets this member relay returning clients to the owners of their sessions.
func (s *shared) relayReturns(g *Gateway) {
	if joined := g.members.Joined; joined != nil {
		s.resumable.Owner = joined.Self().Instance
		s.owners.Start(joined, g.process.engine.Loop(0), login.NewVouchers(g.cfg.Cluster.Keys), g.before == nil)
		s.lifetime.Go(func() { s.owners.Run(s.lifetime.Ctx) })
	}
}

// migrateLater moves a conversation that has just begun on a retired route, once its service has opened it.
func (s *shared) migrateLater(w *session.Worker, c session.Session) {
	w.Loop.Post(ifOpen(w, c, func() { s.current.Load().migration.move(w, c) }))
}

// ifOpen returns a function that calls fn unless c has begun to close by then.
func ifOpen(w *session.Worker, c session.Session, fn func()) func() {
	d := newEviction(w, c, nil)
	return func() {
		if _, open := d.state(w); open {
			fn()
		}
	}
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
