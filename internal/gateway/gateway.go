package gateway

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/netip"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/listeners/refusals"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/members/balancers"
	"github.com/kzfast/kzfast/internal/gateway/operators/process"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/gateway/operators/traffic"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/gateway/reload/upgrade"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Options are the settings of a gateway that do not come from its configuration.
type Options struct {
	Logger   *slog.Logger     // Logger may be nil, which discards the log.
	Version  string           // Version is the software version that other members see.
	Access   *logs.AccessLog  // Access, if not nil, logs every HTTP request and every session that ends.
	Log      Log              // Log, if not nil, lets operators view the log and change its levels.
	Metrics  []metrics.Source // Metrics are additional sources from the enclosing process.
	Snapshot []byte           // Snapshot is the snapshot from the old process's Upgrade, or nil for a fresh start.
	Commit   func()           // Commit is called at the point after which an upgrade can no longer roll back.

	// IsRollback is set if Snapshot has come back from a failed upgrade. No other process can take the clients then, so
	// Start continues without a port that it cannot open.
	IsRollback bool
	Missing    *missing.Resources // Missing tracks the resources that the process runs without. If it is nil, New creates one.

	Resolver       *resolver.Resolver // Resolver resolves backends, members and tunnels. If it is nil, New creates one.
	Reloads        admin.Reloads      // Reloads, if not nil, starts reloads and binary upgrades.
	Reloaded       func(api.Reload)   // Reloaded is called with the result of a reload or a binary upgrade.
	RollbackReason string             // RollbackReason is why an upgrade was rolled back to this program, or "".

	readOnly bool // The build creates no directories; see [TryBuild].
	offline  bool // The configuration may be for another host; see [Offline].
}

// A Gateway is a cluster member or a standalone gateway with one configuration: a generation, which a [Reload]
// replaces. It holds what derives from the configuration, while counters and health live in [shared]. Its methods are
// safe for any goroutine, but New, Start, Drain and Stop must be called in that order.
type Gateway struct {
	*shared
	cfg   *conf.Config
	log   *slog.Logger
	scope *registry.Scope // scope tracks this generation's lookups of state that survives reloads.
	opts  Options         // These are the options passed to New.
	tasks *tasks.Group    // tasks has the background goroutines that end when a reload replaces this generation.

	bulletin *report.Bulletin
	process  process.Info

	stores    *trust.Stores
	dial      *backends.Dialer
	logins    *login.Logins
	acme      *acme.Manager // acme obtains certificates automatically. It is nil if that is off.
	members   *members.Members
	traffic   *traffic.Traffic
	refusals  *refusals.Counter
	listeners *accept.Listeners
	balancers *balancers.Balancers
	backends  *backends.Monitor
	relayed   *backendrelay.Services
	tunnels   *tunnels.Tunnels
	services  *services

	migration *reload.Migration
	hasServed atomic.Bool // hasServed is set once the event loops have begun to use this generation.

	before    *upgrade.Snapshot // before is the snapshot that Start restores after a binary upgrade, or nil.
	committed bool              // The upgrade can no longer roll back to the old process.
}

// New builds a gateway from cfg. It resolves host names, but opens no listener.
func New(cfg *conf.Config, o Options) (*Gateway, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Missing == nil {
		o.Missing = missing.New(o.Logger)
	}
	if o.Reloaded == nil {
		o.Reloaded = func(api.Reload) {}
	}
	g, err := newGeneration(cfg, o, nil)
	if err != nil {
		return nil, err
	}
	g.activate()
	return g, nil
}

// newGeneration builds the generation that follows previous, or the first generation if that is nil.
func newGeneration(cfg *conf.Config, o Options, previous *Gateway) (*Gateway, error) {
	g := &Gateway{cfg: cfg, log: o.Logger, opts: o, tasks: tasks.New(), stores: trust.New(cfg, o.Logger)}
	g.stores.TrustChanged = builder{g}.onTrustChanged
	if err := (builder{g}).build(previous); err != nil {
		g.discard()
		if previous == nil {
			g.names.Stop()
		}
		return nil, err
	}
	return g, nil
}

// activate applies the configuration of g to the state that generations share. Except for the first generation, the
// loops are paused meanwhile. Until this call, a generation must not change anything that the running one sees.
func (g *Gateway) activate() {
	g.report.Plain.Store(g.cfg.Bare)
	for _, s := range g.services.withPools() {
		s.eachRunner(runner.Activate)
		for _, r := range s.routes {
			r.Activate()
		}
	}
	g.backendDrains.Configure(g.services.drainable(), g.services.newName)
	g.relayed.Activate()
	g.members.Activate(g.services.offers)
	g.balancers.Activate()
}

// discard frees the resources of a generation that has never run, except its services.
func (g *Gateway) discard() {
	g.release()
	g.stores.Close()
}

// release frees the resources of a generation, except its services, listeners and certificate stores.
func (g *Gateway) release() {
	if g.acme != nil {
		g.closeACME()
	}
	g.tasks.Cancel()
	if g.dial != nil {
		g.dial.Close()
	}
}

// closeACME closes the ACME manager. It waits at most a second, because the storage directory may hang.
func (g *Gateway) closeACME() {
	ctx, closed := context.WithTimeout(context.Background(), time.Second)
	go func() {
		defer closed()
		g.acme.Close()
	}()
	<-ctx.Done()
}

// A builder has the methods that construct the components of a [Gateway] from its configuration.
type builder struct{ *Gateway }

func (g builder) isFirst() bool { return g.current.Load() == g.Gateway }

func (g builder) build(previous *Gateway) (err error) {
	g.process = process.Info{Version: g.opts.Version, Config: g.cfg, Loops: cmp.Or(g.cfg.Gateway.Loops, runtime.GOMAXPROCS(0))}
	if previous != nil {
		g.shared = previous.shared
		if g.cfg.Gateway.Loops == previous.cfg.Gateway.Loops { // Keep the number of loops, even if the number of processors has changed.
			g.process.Loops = previous.loops()
		}
	} else {
		g.shared = newShared(&g.opts)
		g.current.Store(g.Gateway)
		if err = g.readSnapshot(); err != nil {
			return err
		}
		g.management = newManagement(g.Gateway)
	}
	g.scope = g.registry.NewScope()
	if err = g.buildComponents(); err != nil {
		return err
	}
	if err = g.buildServices(previous); err != nil {
		return err
	}
	if g.listeners.Bridge, err = g.buildBridge(); err != nil {
		return err
	}
	if err = g.buildACME(previous); err != nil {
		return err
	}
	if err = g.listeners.Plan(); err != nil {
		return err
	}
	g.buildMigration()
	g.stores.OpenClientKeys()
	g.balancers.Relays = g.dial.NewRelays(g.cfg)
	for _, s := range g.services.withPools() {
		if !s.conf.UsesPool() {
			g.backends.Watch(&s.backends, s.pool(), s.upstreams())
		}
	}
	err = g.require(missing.Resource{
		Name: "the tokens of <kz:admin.token-file>", Remedy: "repair that file; no token is accepted meanwhile",
		Open: func() error { return check.Failure(check.TokenFile(g.cfg)) },
	})
	if err != nil {
		return err
	}
	g.logins.Operators, err = g.logins.NewOperators(g.cfg)
	return err
}

// require opens the resource r. After a binary upgrade, in which clients are waiting, it neither blocks nor fails: it
// raises an alarm, and keeps retrying until a reload replaces this configuration.
func (g builder) require(r missing.Resource) error {
	if !g.cfg.Inherited() {
		return r.Open()
	}
	g.opts.Missing.Open(g.tasks.Ctx, r)
	return nil
}

// readSnapshot decodes the state that the old process has saved in a binary upgrade, if any, and restores the parts
// that are needed to build the gateway. It generates the TLS ticket secret if none was inherited.
func (g builder) readSnapshot() (err error) {
	if g.opts.Snapshot != nil {
		if g.before, err = upgrade.ReadSnapshot(g.opts.Snapshot, g.opts.Version, &g.panics); err != nil {
			return err
		}
		g.opts.Snapshot = nil
		if g.restore(beforeBuild); g.before.RestoreErr != nil {
			return upgrade.TakeoverError(g.opts.Version, g.before.Release, g.before.RestoreErr)
		}
	}
	if g.secret == nil {
		g.secret = make([]byte, 32)
		rand.Read(g.secret) // rand.Read never fails.
	}
	return nil
}

// buildComponents creates the components of the generation, such as members, listeners and logins, and wires them
// together.
func (g builder) buildComponents() (err error) {
	g.dial = &backends.Dialer{Log: g.log, Tasks: g.tasks, Stores: g.stores, Names: g.names}
	g.logins = login.New(g.log, g.tasks, g.stores, accept.CertificateOn)
	g.logins.Lifetime, g.logins.Scope, g.logins.Panics = g.lifetime.Ctx, g.scope, &g.panics
	g.logins.Redials, g.logins.MaxAge = g.cfg.Gateway.BackendRedials, g.cfg.Gateway.BackendMaxAge
	if c := g.cfg.Cluster; c != nil && c.SharedLogins {
		g.logins.Clients = registry.LookupFunc(g.scope, nil, func() *login.Cache { return login.NewCache(g.log, c.Keys) })
	}
	var running *cluster.Cluster
	if !g.isFirst() {
		running = g.current.Load().members.Joined
	}
	var past *cluster.Past
	if g.before != nil {
		past = g.before.Member
	}
	if g.members, err = members.New(members.Options{
		Config: g.cfg, Log: g.log, Report: g.report, Tasks: g.tasks, Panics: &g.panics, Dialer: g.dial, Verify: g.verifyRelays, Heard: g.handleEvent, Remedy: g.remedy,
		Past: past, Running: running, Lifetime: g.lifetime, Scope: g.scope, Offline: g.opts.offline,
	}, g.opts.Version); err != nil {
		return err
	}
	if g.isFirst() {
		g.report.Member = g.members.ID
	}
	g.traffic = &traffic.Traffic{Member: g.members.ID, ServiceOf: map[*session.Route]*conf.Service{nil: nil}}
	g.refusals = refusals.New(g.members.ID, g.log, g.report.Journal, g.traffic.Opened, g.scope)
	var vouchers login.Vouchers
	if c := g.cfg.Cluster; c != nil {
		vouchers = login.NewVouchers(c.Keys)
	}
	g.listeners = &accept.Listeners{Options: accept.Options{
		Config: g.cfg, Log: g.log, Tasks: g.lifetime, Stores: g.stores, Vouchers: vouchers, Secret: g.secret, Scope: g.scope, Continued: g.before != nil || !g.isFirst(),
		Refused: g.refusals.Add, RouteFor: g.routeFor, Offline: g.opts.offline,
	}}
	g.backends = &backends.Monitor{Config: g.cfg, Member: g.members.ID}
	if g.tunnels, err = tunnels.New(tunnels.Options{
		Config: g.cfg, Log: g.log, Tasks: g.tasks, Dial: g.dial, Listeners: g.listeners, Members: g.members, Release: g.opts.Version,
		Monitor: func(c *conf.Service) func() bool {
			s := g.services.byConf[c]
			s.monitorHealth()
			return s.isHealthy
		},
	}); err != nil {
		return err
	}
	g.relayed = g.relays.NewServices(g.log, g.full)
	g.relayed.Workers, g.relayed.SilenceTimeout = g.shared.workers, g.cfg.Gateway.SilenceTimeout
	g.relayed.TimeOut = func(members []netip.AddrPort) { g.listeners.Engine.TimeOutDialed(members) }
	g.services = newServices(g.Gateway)
	g.members.Offer = g.services.offer
	g.refusals.Closed = g.services.closedTo
	g.bulletin = report.NewBulletin(g.cfg, g.report, g.members.ID)
	g.balancers, err = balancers.New(balancers.Options{
		Config: g.cfg, Log: g.log, Member: g.members.ID, Table: g.members.Table, Dial: g.dial, Logins: g.logins, Vouchers: vouchers,
		Refusals: g.refusals, RouteOf: g.services.routeOf, Full: g.full, OverLimit: g.listeners.Full,
		Refused: g.members.Refused, Health: g.services.health,
		Newcomers: g.members.Newcomers, Scope: g.scope,
	})
	return err
}

func (g builder) handleEvent(e cluster.Event) {
	g.logins.Clients.HandleEvent(e)
	g.relays.HandleEvent(e)
	g.backendDrains.HandleEvent(e)
}

// full reports whether the gateway has no room for a client that needs a relay to another member.
func (g *Gateway) full() bool { return g.listeners.Full() || g.members.Own.Full.Load() }

// remedy returns advice for the operator about an address on which the gateway has failed to listen.
func (g *Gateway) remedy(network string, addr netip.AddrPort, err error) string {
	return accept.Remedy(network, addr, err, g.before != nil)
}

// verifyRelays makes all loops probe their relayed connections to a member.
func (g *Gateway) verifyRelays(member string) {
	for _, w := range g.listeners.Workers {
		w.Loop.Post(func() { w.VerifyRelays(member) })
	}
}

// buildACME creates the ACME manager and its storage directories, if the configuration obtains certificates
// automatically.
func (g builder) buildACME(previous *Gateway) error {
	if g.opts.offline {
		return nil
	}
	o, found := check.Obtaining(g.cfg)
	if err := check.Failure(found); err != nil || o == nil {
		return err
	}
	if !g.opts.readOnly {
		storage := missing.Resource{Name: "<kz:storage>", Remedy: "make the directory writable by the gateway", Open: o.MakeFolders}
		if err := g.require(storage); err != nil {
			return fmt.Errorf("%s: %s: %w; %s", g.cfg.ACME.Pos, storage.Name, err, storage.Remedy)
		}
	}
	o.Log, o.Changed = g.log, g.members.Own.Republish
	o.Received = g.stores.RefreshKeys
	o.Starting = previous == nil && g.before == nil || previous != nil && previous.stores.Ready() != nil
	if c := g.cfg.Cluster; c != nil && len(c.Keys) > 0 {
		o.Ask = func(ctx context.Context, member string, request []byte) ([]byte, error) {
			return g.members.Joined.AskSecret(ctx, member, request)
		}
		o.IsCutOff = func() bool { return g.members.Joined.IsCutOff() }
	} else if c != nil && len(o.Hosts) > 0 {
		g.log.Warn(trust.NotShared)
	}
	g.acme = acme.New(*o)
	if previous != nil && previous.acme != nil {
		g.acme.Inherit(previous.acme)
	}
	g.restore(beforeKeys)
	g.stores.ACME = g.acme
	g.listeners.Obtained, g.listeners.ACME, g.members.ACME, g.services.acme = o, g.acme, g.acme, g.acme
	return nil
}
