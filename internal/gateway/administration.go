package gateway

import (
	"cmp"
	"errors"
	"net"
	"os"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/members/returns"
	"github.com/kzfast/kzfast/internal/gateway/operators/management"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A Log is the interface through which the admin API and binary upgrades access the process's log.
type Log interface {
	admin.Log
	// Keep flushes the log, and returns a snapshot of the state that operators have set or can view. Resume restores
	// the snapshot in the new process.
	Keep() []byte
	Resume([]byte) error
	// AccessPipes returns the open access logs that the new process has to inherit, by path.
	AccessPipes() map[string]*os.File
}

// views returns the options that connect the admin API to the components of this generation.
func (g *Gateway) views() admin.Options {
	seen := g.tunnels.View()
	g.backends.SetTunnelCheck(seen.Reached)
	d, with := g.doctor(), withTunnels{g.services, g.balancers, seen}
	d.explain = g.explain
	if len(g.cfg.Meetings) > 0 {
		d.checks = append(d.checks, doctorCheck{"tunnels", "all names have a tunnel, except any reported separately", seen.Check})
		d.troubles = append(d.troubles, seen.Troubles)
	}
	o := &g.cfg.Gateway.Operators
	return admin.Options{
		Members: view{g.members, g.self}, Services: with, Balancer: with, Sessions: g.traffic, Tunnels: seen,
		Settings: settings{g.members.ID, g.cfg, g.stores}, Steering: rendezvousSteering{g.steering(), g.cfg}, Reloads: g.opts.Reloads, Doctor: d, Troubles: d,
		Condition: &condition{tasks: g.lifetime, panics: &g.panics, sessions: g.traffic.Sessions, own: g.members.Own, stores: g.stores, services: g.services},
		Journal:   g.report.Journal, Logger: g.log, Panics: &g.panics,
		Users: g.logins.Operators, TokenFile: o.TokenFile, Hosts: management.KnownHosts(g.cfg), Profiles: o.Profiles,
		Metrics: slices.Concat(g.sources(), []metrics.Source{seen.Measure}, g.opts.Metrics),
	}
}

func newManagement(g *Gateway) *management.Server {
	all := g.shared // Capture the shared state instead of g, so that g can be garbage collected after a reload.
	return management.New(management.Options{
		Config: g.cfg, Log: g.log, Tasks: g.lifetime, Upgraded: g.before != nil, Missing: g.opts.Missing,
		Keys: func() *certs.Store { return all.running().stores.Keys },
	})
}

// startAdmin starts the admin API, the Command Center and the admin socket.
func (g *Gateway) startAdmin() error {
	options := g.views()
	if g.opts.Log != nil {
		options.Levels, options.Log = g.opts.Log, g.opts.Log
	}
	var calls net.Listener
	if c := g.cfg.Cluster; c != nil {
		options.Keys, calls = c.Keys, g.members.Joined.Calls()
	}
	if err := g.management.Serve(options, calls); err != nil {
		return err
	}
	g.services.openCenters()
	g.management.StartSocket()
	return nil
}

// sources returns the metric sources that each scrape reads. None takes a lock that an event loop waits for.
func (g *Gateway) sources() []metrics.Source {
	return []metrics.Source{
		g.measure, g.listeners.Measure, g.stores.Measure, g.services.measure, g.logins.Measure, g.balancers.Measure, g.members.Measure,
		g.traffic.Measure, g.refusals.Measure, g.relayed.Measure, func(e metrics.Emitter) { returns.Measure(g.services.catalog.Routes(), e) },
	}
}

// measure is the [metrics.Source] of the process.
func (g *Gateway) measure(e metrics.Emitter) {
	g.process.Measure(e)
	refused := g.opts.Reloads != nil && g.opts.Reloads.Reloaded().State == api.Refused
	e.Value(metrics.ReloadSuccessful, report.Number(!refused))

	now := g.members.Own.Now()
	if now == api.Full {
		now = api.Up
	}
	for _, s := range []api.State{api.Starting, api.Up, api.Draining, api.Stopping} {
		e.Value(metrics.State, report.Number(s == now), string(s))
	}
	left := 0
	if now == api.Draining || now == api.Stopping {
		left = g.Sessions()
	}
	e.Value(metrics.ShutdownRemaining, float64(left))
}

// self returns the status of this cluster member for the admin API.
func (g *Gateway) self() api.Member {
	m := api.Member{
		ID: g.members.ID, Self: true, Linked: true, Version: g.opts.Version, Started: g.process.Began,
		Sessions: g.services.served(), Process: g.process.Describe(), Management: g.services.managedAt(), Figures: new(api.Figures),
		MeetingPlaces: len(g.cfg.Meetings),
	}
	if g.members.Joined != nil {
		m.Instance = g.members.Joined.Self().InstanceKey()
	}
	g.traffic.Sum(m.Figures)
	g.process.FillStats(m.Figures)
	m.Figures.Sessions, m.Figures.RefusedTotal, m.Figures.RedirectsTotal = g.Sessions(), g.refusals.Total(), g.balancers.SentOn()
	m.State, m.ShuttingDown = g.members.Own.Now(), g.drain.IsShuttingDown()
	if m.State == api.Draining && g.cfg.Gateway.DrainFinishes { // 'kzfast drain --wait' also waits for the connections relayed for other members.
		m.Sessions += g.relays.RelayedConns()
	}
	m.Name, m.Since = g.members.Own.Told()
	if m.ID == api.StandaloneID {
		m.Name = cmp.Or(m.Process.Host, "gateway")
	}
	return m
}

// A view adapts the cluster membership to [admin.Members].
type view struct {
	*members.Members
	self func() api.Member
}

var _ admin.GossipMeter = view{}

// Self implements [admin.Members].
func (v view) Self() api.Member { return v.self() }

// withTunnels wraps the admin views of services and balancers, and adds the effect of missing reverse tunnels.
type withTunnels struct {
	services admin.Services
	admin.Balancer
	tunnels *tunnels.View
}

// Services implements [admin.Services].
func (w withTunnels) Services() []api.Service {
	list := w.services.Services()
	w.tunnels.ShowServices(list)
	return list
}

// Balancers implements [admin.Balancer].
func (w withTunnels) Balancers() []api.BalancerURI {
	list := w.Balancer.Balancers()
	w.tunnels.ShowBalancers(list)
	return list
}

// rendezvousSteering wraps an [admin.Steering], and refuses to stop or start the service of a rendezvous URI, because
// stopping it would close no tunnel.
type rendezvousSteering struct {
	admin.Steering
	cfg *conf.Config
}

// StopService implements [admin.Steering].
func (s rendezvousSteering) StopService(name string) error {
	return s.steer(name, s.Steering.StopService)
}

// StartService implements [admin.Steering].
func (s rendezvousSteering) StartService(name string) error {
	return s.steer(name, s.Steering.StartService)
}

func (s rendezvousSteering) steer(name string, do func(string) error) error {
	if c := s.cfg.Service(name); c != nil && c.Type == conf.ReverseType {
		return errors.New("a tunnel endpoint stays open while services connect through it; stop those services, or drain the inner gateway")
	}
	return do(name)
}

// settings exposes the configuration to the admin API. It implements [admin.Settings].
type settings struct {
	member string
	cfg    *conf.Config
	stores *trust.Stores
}

// Configuration implements [admin.Settings].
func (s settings) Configuration() api.Configuration {
	c := api.Configuration{Member: s.member, File: s.cfg.File, Kind: s.cfg.Kind().String(), KindSummary: s.cfg.Kind().Summary(), Hash: s.cfg.Hash()}
	for _, at := range s.cfg.Settings {
		c.Settings = append(c.Settings, api.Setting(at))
	}
	return c
}

// Defaults implements [admin.Settings].
func (s settings) Defaults() (list []api.Setting) {
	for _, d := range s.cfg.DefaultSettings() {
		list = append(list, api.Setting(d))
	}
	return list
}

// Certificates implements [admin.Settings].
func (s settings) Certificates() []api.Certificate { return s.stores.View(s.member) }

// Inventory is for tests that look for leaks. It emits the metrics of g, and returns what they do not show: the usage
// of each service's backends, and the bytes that all connections have queued.
func Inventory(g *Gateway, e metrics.Emitter) (backends map[string]upstream.Usage, queuedBytes int64) {
	for _, source := range g.sources() {
		source(e)
	}
	backends = make(map[string]upstream.Usage)
	for _, s := range g.services.withPools() {
		if p := s.pool(); p != nil && !s.conf.UsesPool() {
			backends[s.conf.Name] = p.Usage()
		}
	}
	return backends, g.listeners.Engine.Stats().Pending
}

// ArmedTimers lists the pending timers on the event loops of g, for tests; see [engine.ArmedTimers].
func ArmedTimers(g *Gateway) []string { return engine.ArmedTimers(g.listeners.Engine) }
