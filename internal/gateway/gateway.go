package gateway

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/netip"
	"runtime"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/reload/registry"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/balancers"
	"github.com/kzfast/kzfast/internal/gateway/bulletin"
	"github.com/kzfast/kzfast/internal/gateway/dial"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/logincache"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/refusals"
	"github.com/kzfast/kzfast/internal/gateway/traffic"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/setup/check"
	"github.com/kzfast/kzfast/internal/tasks"
)

// Options of a gateway besides its configuration.
type Options struct {
	Logger  *slog.Logger     // nil discards
	Version string           // software version told to other members
	Access  *slog.Logger     // gets a record of every HTTP request and every session that ends; nil for none
	Log     Log              // what operators see of the log, and change; nil: nothing
	Metrics []metrics.Source // of the process around the gateway
	Before  []byte           // state of the old process, which has called HandOver; nil: there was none
	Commit  func()           // called before anything of Before is changed; until then the old process could go on

	Reloads  admin.Reloads    // replace the process; nil: nobody does
	Reloaded func(api.Reload) // is told how it went when all of Before goes on
	Returned string           // why the new process has given Before back, if it has
}

// A Gateway is one running member, or a standalone gateway, with one configuration: a generation, which a [Reload]
// replaces. It joins its subjects, of which each has its own counts, view and state. Its methods are safe for any
// goroutine, each of New, Start, Drain and Stop in that order.
type Gateway struct {
	*shared
	cfg    *conf.Config
	log    *slog.Logger
	scope  *registry.Scope // in which it has looked up what outlasts it
	given  Options         // to New
	duties *tasks.Group    // of the running generation; they end when the next takes over
	tasks  *tasks.Group    // for its clients; they end when the last has gone

	bulletin *bulletin.Bulletin
	process  process

	stores    *trust.Stores
	dial      *dial.Dialer
	logins    *login.Logins
	acme      *acme.Manager // obtains certificates; nil without
	members   *members.Members
	traffic   *traffic.Traffic
	refusals  *refusals.Counter
	listeners *accept.Listeners
	balancers *balancers.Balancers
	backEnds  *backends.BackEnds
	tunnels   *tunnels.Tunnels
	services  *services

	migration *migration

	before    *wholeState // from which Start goes on after a reload; nil: from nothing
	committed bool        // the old process cannot go on any more
}

// New builds a gateway of cfg. Nothing listens yet, but names are resolved.
func New(cfg *conf.Config, o Options) (*Gateway, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Reloaded == nil {
		o.Reloaded = func(api.Reload) {}
	}
	return newGeneration(cfg, o, nil)
}

// newGeneration builds the successor of previous, or the first generation if that is nil.
func newGeneration(cfg *conf.Config, o Options, previous *Gateway) (*Gateway, error) {
	g := &Gateway{cfg: cfg, log: o.Logger, given: o, duties: tasks.New(), tasks: tasks.New(), stores: trust.New(cfg, o.Logger)}
	g.migration = &migration{g: g}
	if err := (builder{g}).build(previous); err != nil {
		g.discard()
		return nil, err
	}
	return g, nil
}

// discard frees what a generation has opened for itself, besides its services and listeners.
func (g *Gateway) discard() {
	if g.acme != nil {
		g.closeACME()
	}
	g.stores.Close()
	g.duties.Cancel()
	g.tasks.Cancel()
	if g.dial != nil {
		g.dial.Names.End()
	}
}

// closeACME gives up on a folder that does not answer.
func (g *Gateway) closeACME() {
	ctx, closed := context.WithTimeout(context.Background(), time.Second)
	go func() {
		defer closed()
		g.acme.Close()
	}()
	<-ctx.Done()
}

// A builder makes the parts of a generation.
type builder struct{ *Gateway }

func (g builder) build(previous *Gateway) (err error) {
	var secret []byte
	g.process = process{version: g.given.Version, cfg: g.cfg, loops: cmp.Or(g.cfg.Gateway.Loops, runtime.GOMAXPROCS(0))}
	if previous != nil {
		g.shared, secret = previous.shared, previous.listeners.Secret
		if g.cfg.Gateway.Loops == previous.cfg.Gateway.Loops { // the number of processors may have changed
			g.process.loops = previous.loops()
		}
	} else {
		g.shared = newShared(&g.given)
		g.current.Store(g.Gateway)
		if secret, err = g.inherit(); err != nil {
			return err
		}
		g.management = newManagement(g.Gateway)
	}
	g.scope = g.registry.NewScope()
	if err = g.buildSubjects(secret, previous); err != nil {
		return err
	}
	if err = g.buildServices(previous); err != nil {
		return err
	}
	if g.listeners.Bridge, err = g.buildBridge(); err != nil {
		return err
	}
	if err = g.buildACME(); err != nil {
		return err
	}
	if err = g.listeners.Plan(); err != nil {
		return err
	}
	g.stores.OpenClientKeys()
	g.balancers.Relays = g.dial.NewRelays(g.cfg)
	for _, s := range g.services.list {
		g.backEnds.Watch(&s.backEnds, s.upstreams())
	}
	if g.cfg.Gateway.Operators.Profiles && runtime.MemProfileRate == 0 {
		runtime.MemProfileRate = 512 << 10 // a process without profiles has switched it off
	}
	g.logins.Operators, err = g.logins.NewOperators(g.cfg)
	return err
}

// inherit reads what a reload has left, and returns the secret of this process.
func (g builder) inherit() (secret []byte, err error) {
	if g.given.Before != nil {
		if g.before, err = readWhole(g.given.Before, g.given.Version, &g.panics); err != nil {
			return nil, err
		}
		g.report.Journal.Continue(&g.before.Journal)
		g.given.Before = nil
		if g.given.Log != nil {
			if err = g.given.Log.Resume(g.before.Log); err != nil {
				return nil, cannotGoOn(g.given.Version, g.before.Release, err)
			}
		}
		secret = g.before.Secret
	}
	if secret == nil {
		secret = make([]byte, 32)
		rand.Read(secret) // never fails
	}
	return secret, nil
}

// buildSubjects makes all subjects, and tells them of each other.
func (g builder) buildSubjects(secret []byte, previous *Gateway) (err error) {
	g.dial = &dial.Dialer{Log: g.log, Tasks: g.tasks, Stores: g.stores}
	g.logins = login.New(g.log, g.tasks, g.stores, accept.CertificateOn)
	g.logins.Lifetime = g.lifetime.Ctx
	var before *members.Members
	if previous != nil {
		g.logins.Clients, before = previous.logins.Clients, previous.members
		g.dial.Names.Inherit(previous.dial.Names.Keep())
	} else if c := g.cfg.Cluster; c != nil && c.SharedLogins {
		g.logins.Clients = logincache.New(g.log, c.Keys)
	}
	var past *cluster.Past
	if g.before != nil {
		past = g.before.Member
		g.dial.Names.Inherit(g.before.Members.Names)
	}
	if g.members, err = members.New(members.Options{
		Config: g.cfg, Log: g.log, Report: g.report, Tasks: g.duties, Panics: &g.panics, Dialer: g.dial, Verify: g.verifyTunnels, Heard: g.logins.Clients.HandleEvent, Remedy: g.remedy,
		Moved: g.moved, Past: past, Previous: before,
	}, g.given.Version); err != nil {
		return err
	}
	if previous == nil {
		g.report.Member = g.members.ID
	}
	g.traffic = &traffic.Traffic{Member: g.members.ID, ServiceOf: map[*session.Route]*conf.Service{nil: nil}}
	g.refusals = refusals.New(g.members.ID, g.log, g.report.Journal, g.traffic.Opened)
	var vouchers login.Vouchers
	if c := g.cfg.Cluster; c != nil {
		vouchers = login.NewVouchers(c.Keys)
	}
	g.listeners = &accept.Listeners{Options: accept.Options{
		Config: g.cfg, Log: g.log, Tasks: g.lifetime, Stores: g.stores, Vouchers: vouchers, Secret: secret, Continued: g.before != nil || previous != nil,
		Refused: g.refusals.Add, RouteFor: g.routeFor,
	}}
	g.backEnds = &backends.BackEnds{Config: g.cfg, Member: g.members.ID}
	if g.tunnels, err = tunnels.New(tunnels.Options{
		Config: g.cfg, Log: g.log, Tasks: g.duties, Dial: g.dial, Listeners: g.listeners, Members: g.members, Release: g.given.Version,
		Monitor: func(c *conf.Service) func() bool {
			s := g.services.byConf[c]
			s.monitorHealth()
			return s.isHealthy
		},
	}); err != nil {
		return err
	}
	g.services = newServices(g.Gateway)
	g.members.Own.Offer = g.services.offer
	g.refusals.Closed = g.services.closedTo
	g.bulletin = bulletin.New(g.cfg, g.report, g.members.ID)
	g.balancers, err = balancers.New(balancers.Options{
		Config: g.cfg, Log: g.log, Member: g.members.ID, Table: g.members.Table, Dial: g.dial, Logins: g.logins, Vouchers: vouchers,
		Refusals: g.refusals, RouteOf: g.services.routeOf, Full: g.full, Sent: g.members.Reach.SentTo, Refused: g.members.Refused, Health: g.services.health,
		Newcomers: g.members.Newcomers,
	})
	return err
}

// full reports that there is no room for a client that needs a tunnel to another member.
func (g *Gateway) full() bool { return g.listeners.Full() || g.members.Own.Full.Load() }

// remedy says what to do about an address at which the gateway cannot listen.
func (g *Gateway) remedy(network string, addr netip.AddrPort, err error) string {
	return accept.Remedy(network, addr, err, g.before != nil)
}

// verifyTunnels has all loops find out whether clients still reach a member.
func (g *Gateway) verifyTunnels(member string) {
	for _, w := range g.listeners.Workers {
		w.Loop.Post(func() { w.VerifyTunnels(member) })
	}
}

// buildACME makes what obtains certificates, and the folders that it will put them in.
func (g builder) buildACME() error {
	o, found := check.Obtaining(g.cfg)
	if err := check.Failure(found); err != nil || o == nil {
		return err
	}
	if err := o.MakeFolders(); err != nil {
		return fmt.Errorf("%s: <kz:storage>: %w; make the directory writable by the gateway", g.cfg.ACME.Pos, err)
	}
	o.Log, o.Changed = g.log, g.members.Own.Republish
	g.acme = acme.New(*o)
	g.listeners.Obtained, g.listeners.ACME, g.members.ACME, g.services.acme = o, g.acme, g.acme, g.acme
	return nil
}
