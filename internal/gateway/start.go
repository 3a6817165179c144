package gateway

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/gateway/operators/traffic"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/kaazing"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// Launch builds and starts a gateway from cfg. If [Options.Snapshot] is set, it also restores the old process's
// clients.
func Launch(ctx context.Context, cfg *conf.Config, o Options) (*Gateway, error) {
	g, err := New(cfg, o)
	if err != nil {
		return nil, err
	}
	return g, g.Start(ctx)
}

// Start joins the cluster, opens every listener and advertises the balanced services. On an error it closes what it has
// opened, unless an upgrade can still roll back.
func (g *Gateway) Start(ctx context.Context) (err error) {
	g.process.Loaded = time.Now()
	g.process.Began = g.process.Loaded
	defer func() {
		if err != nil && (g.before == nil || g.committed) { // If an upgrade can still roll back, stop nothing, so that the cluster does not notice.
			_ = g.stop(ctx)
		}
	}()
	g.bulletin.LogStarting(g.opts.Version)
	if err = g.startLoops(); err != nil {
		return err
	}
	g.scope.Commit()
	if err = g.joinCluster(ctx); err != nil {
		return err
	}
	g.shared.relayResumeRequests(g)
	if err = g.listen(); err != nil {
		return err
	}
	if err = g.startAdmin(); err != nil { // This precedes the services, some of which expose the admin API.
		return err
	}
	g.startServices()
	g.finishUpgrade()
	g.backendDrains.Start()
	g.bulletin.LogBound("bound")
	g.bulletin.LogStarted(g.process.Loaded, nil)
	g.members.Listing.Print()
	if all, clients, ctx := g.members.Joined, g.logins.Clients, g.lifetime.Ctx; all != nil && clients != nil {
		g.lifetime.Go(func() { clients.Run(ctx, all) })
	}
	network, lifetime := g.network, g.lifetime
	lifetime.Go(func() { network.Run(lifetime.Ctx) })
	g.startTasks()
	return nil
}

// startServices starts the services, which connect to their backends, and advertises them to the other members.
func (g *Gateway) startServices() {
	for _, s := range g.services.withPools() {
		s.updatePresence(byProcess)
		s.start()
	}
	g.tunnels.Start()
	g.members.Own.Publish(g.members.Own.Begins())
}

func (g *Gateway) startTasks() {
	g.hasServed.Store(true)
	g.network.Configure(hostNetwork{g}.watched())
	g.members.StartACME(g.acme)
	if secrets := g.services.secrets; secrets != nil {
		ctx := g.tasks.Ctx
		go func() { // Nothing waits for it, because a network file system may hang.
			_ = g.panics.Run("scan of secrets", func() error { secrets.Watch(ctx); return nil })
		}()
	}
	if g.backends.HasRooms() {
		g.tasks.Go(func() {
			_ = g.panics.Run("count of displaced clients", func() error { g.backends.WatchRooms(g.tasks.Ctx, g.traffic.Sessions); return nil })
		})
	}
	g.tasks.Go(func() { g.relayed.Run(g.tasks.Ctx, g.members.Joined, g.members.Own.Republish) })
	g.members.Run(members.Load{Sessions: g.services.served, Workers: g.traffic.Sessions, Sample: g.services.sampleFeeds, Outcomes: g.services.outcomes()}, g.listeners)
}

func (g *Gateway) startLoops() error {
	e, err := engine.New(engine.Options{
		Loops:         g.loops(),
		KernelBuffer:  int(g.cfg.Gateway.KernelBuffer),
		SendTimeout:   g.cfg.Gateway.SendTimeout,
		OnSendTimeout: g.shared.reportSendTimeout,
		OnSlowDial:    g.shared.reportSlowDial,
		Silence:       g.shared.silencePolicy(),
		SlowDial:      resolver.SlowConnect,
		Logger:        g.log,
	})
	if err != nil {
		return err
	}
	g.limitConnections(e)
	g.resumable.Budget = e
	if g.before != nil {
		e.Inherit(g.before.Listeners)
	}
	o := g.frontOptions()
	var workers []*front.Worker
	var sessions []*session.Worker
	for i := range e.NumLoops() {
		w, all := front.NewWorker(accept.Loop{Loop: e.Loop(i)}, i, o), g.shared
		w.Streams.Loops, w.EndBy = e.NumLoops(), endBy
		w.Stale = func(c session.Session) { all.migrateLater(w.Worker, c) }
		g.configure(w)
		heartbeats := &traffic.Heartbeats{Worker: w.Worker}
		w.Loop.Post(func() { e.Loop(i).OnPause(heartbeats.Advance) })
		workers, sessions = append(workers, w), append(sessions, w.Worker)
	}
	g.listeners.Run(e, workers)
	g.runOn(e, sessions)
	g.tunnels.Run(e)
	return nil
}

func (g *Gateway) limitConnections(e *engine.Engine) { e.SetMaxConns(g.cfg.Gateway.MaximumConnections) }

// runOn attaches the generation to the engine and its workers.
func (g *Gateway) runOn(e *engine.Engine, sessions []*session.Worker) {
	g.traffic.Run(sessions, g.scope)
	g.listeners.Engine, g.dial.Engine, g.process.Engine = e, e, e
}

func (g *Gateway) frontOptions() *front.Options {
	return &front.Options{
		Server: g.cfg.Gateway.ServerHeader,
		Head:   http1.Limits{},

		KaazingReason:   g.cfg.Kind() == conf.KaazingFile,
		RequestIDHeader: g.cfg.Gateway.RequestIDHeader,
		Responses:       g.services.accepts.DefaultResponses(),

		Heartbeats:    g.cfg.Gateway.ProxyHeartbeat,
		HeadTimeout:   g.cfg.Gateway.HandshakeTimeout,
		IdleTimeout:   g.cfg.Gateway.FirstByteTimeout,
		DetachTimeout: g.cfg.Gateway.EmulatedIdle,
		Full:          g.listeners.Full,
		Trusts:        g.listeners.Trusts,
		Current:       g.shared.currentRoute,
		Resumable:     &g.resumable,
		Pending:       &g.pending,
		Owners:        g.owners,
		Holding:       g.listeners.Holds,
		ResetOnExit:   accept.ResetOnExit,
		Unpace:        accept.Unpace,
		Refused:       g.refusals.Add,
		Served:        report.AccessLog{Log: g.opts.Access}.Served(),
		Arrived:       g.members.Arrived,
		Extension:     kaazing.New,
		Logger:        g.log,
	}
}

// configure points the callbacks and timeouts of a worker at this generation.
func (g *Gateway) configure(w *front.Worker) {
	w.MoveTo, w.Ended, w.OnCutoff = g.listeners.Move, report.AccessLog{Log: g.opts.Access}.Ended(), g.refusals.AddCutoff
	w.CloseTimeout, w.FindOwners = g.cfg.Gateway.CloseTimeout, accept.Reassessment{Listeners: g.listeners}.OwnerFinder(g.refusals.RouteOf)
}

// loops returns the number of event loops: one per processor, unless the configuration sets it.
func (g *Gateway) loops() int { return g.process.Loops }

// endBy classifies the error of a failed connection, for the metrics of ended sessions.
func endBy(err error) session.End {
	switch {
	case errors.Is(err, engine.ErrSlowConsumer), errors.Is(err, engine.ErrMaxPending), errors.Is(err, engine.ErrSendTimeout):
		return session.BySlowness
	case errors.Is(err, engine.ErrStopped):
		return session.ByDrain
	}
	return session.ByFault
}

// maxListings limits how many times the balancer map is logged at startup, which otherwise happens once per balancer.
const maxListings = 16

func (g *Gateway) joinCluster(ctx context.Context) error {
	var restore func()
	if g.before != nil && g.opts.RollbackReason == "" { // After a rollback, there is no other process to return to.
		if err := g.members.CheckSplit(); err != nil {
			return err
		}
	}
	if g.before != nil {
		g.management.Changes.Lock() // finishUpgrade unlocks it, once the state that operators have set is restored.
		g.restore(beforeClients)
		restore = func() { g.restore(afterJoin) }
	}
	if err := g.members.Join(ctx, restore); err != nil {
		return err
	}
	if c := g.cfg.Cluster; c != nil && len(c.Keys) > 0 {
		g.backendDrains.Join(g.members.Joined)
	}
	balancers := 0
	for _, s := range g.services.list {
		if s.conf.Type == "balancer" {
			g.report.Infof("Finished  HttpBalancerService.init()")
			if balancers++; balancers <= maxListings {
				g.members.Listing.Print()
			}
		}
	}
	g.members.Own.FillTable()
	return nil
}

// listen opens the listeners. After a binary upgrade, it restores the inherited connections before it accepts new ones.
func (g *Gateway) listen() error {
	if g.before != nil {
		err := cmp.Or(g.listeners.Reserve(), g.management.CheckListenAddresses())
		if err != nil && !g.opts.IsRollback {
			return err
		}
	}
	if err := g.listeners.Listen(true); err != nil { // Restored sessions may need a pipe at once.
		return err
	}
	if joined := g.members.Joined; joined != nil { // A restored request may need a relay at once.
		g.relays.ReadOffers(joined)
	}
	g.restoreConnections()
	if joined := g.members.Joined; joined != nil { // Serve relays only after the restore, or a resuming client would be told that its session is lost.
		joined.HandleRelays(g.listeners.RelayHandler(joined.RelayServerTLS()))
		g.relays.Serve(joined, g.listeners.Engine)
	}
	if err := g.listeners.Listen(false); err != nil {
		return err
	}
	g.listeners.Engine.Disown()
	accept.RetryUnopened(g.listeners, g.opts.Missing)
	return nil
}
