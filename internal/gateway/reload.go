package gateway

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/members"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A Reload replaces the running generation of a gateway by one with another configuration, within the process:
//
//  1. Prepare builds the new generation beside the old one. It looks up counters and health in [shared], and changes nothing.
//  2. Commit binds the new addresses. Nothing can fail after that.
//  3. With all loops parked, it activates the new generation. From then on new connections, and the next request of every
//     open one, use the new routes. The pause grows with the number of routes, but not of connections.
//  4. It stops the old generation's health checks, feeds and tunnels, and starts those of the new one.
//  5. Conversations move to the new services, a few in each turn of a loop: see [migration]. Requests in flight finish
//     with the old ones. No client that waits for a backend gets one before the new rules have admitted it.
//
// A generation is a [Gateway]: all that is built from one configuration. Package run calls these methods.
type Reload struct{ old, next *Gateway }

// Prepare builds the generation of cfg, which writes to log and access. The caller must Commit or Discard it, and may
// not prepare another or stop g before that.
func (g *Gateway) Prepare(cfg *conf.Config, log *slog.Logger, access *logs.AccessLog) (*Reload, error) {
	o := g.given
	o.Logger, o.Access, o.Returned = log, access, ""
	next, err := newGeneration(cfg, o, g)
	if err != nil {
		return nil, err
	}
	return &Reload{g, next}, nil
}

// Discard gives the new generation up.
func (r *Reload) Discard() {
	for _, s := range r.next.services.list {
		s.stop()
	}
	r.next.discard()
}

// Obstacle says which change needs a new process, or returns "".
func (r *Reload) Obstacle() string {
	old, next := r.old.cfg.Gateway, r.next.cfg.Gateway
	old.Loops, next.Loops = r.old.loops(), r.next.loops() // writing down the default changes nothing
	if option := conf.Changed(conf.NewProcess, &old, &next); option != "" {
		return "<" + option + "> has changed"
	}
	return cmp.Or(members.Obstacle(r.old.members, r.next.members), r.next.tunnels.Obstacle(r.old.tunnels), r.sockets().Obstacle())
}

func (r *Reload) sockets() *accept.Switchover {
	return &accept.Switchover{From: r.old.listeners, To: r.next.listeners}
}

// Forecast is the dry run: it reports which clients Commit would close, or why it would fail.
func (r *Reload) Forecast(ctx context.Context) (*api.Forecast, error) {
	r.next.migration.prepare(nil)
	next := r.next.Outlook()
	next.Blocked = r.next.BlockedAddresses()
	if err := cmp.Or(r.old.CutOff(next), r.old.CheckAddresses(next)); err != nil {
		return nil, err
	}
	return forecastReload(ctx, r.old, next, api.InPlace)
}

// CheckNetwork fails if a new process would lack an address or an interface that it cannot inherit.
func (r *Reload) CheckNetwork() error {
	next := &Outlook{Blocked: r.next.BlockedAddresses(), Cluster: blockedClusterPorts(r.next)}
	return cmp.Or(members.Port{Members: r.next.members}.CheckAddress(), r.old.CheckAddresses(next))
}

// Commit puts the new generation into service, and returns it when the conversations have moved, except those that are
// connecting to a backend. If it fails, nothing has changed, and the new generation has been discarded. number identifies
// the reload to operators.
func (r *Reload) Commit(number int64) (*Gateway, error) {
	g := r.next
	g.management.changes.Lock() // operators' commands wait, and then go to the new generation
	defer g.management.changes.Unlock()
	pause, err := r.switchGenerations()
	if err != nil {
		r.Discard()
		return nil, err
	}
	connections := g.process.connections()
	r.stopOld()
	r.startNext()
	closed := g.migration.run()
	g.services.eachPool((*upstream.Pool).EndReview)
	for _, w := range g.traffic.Sessions {
		onLoop(g.lifetime.Ctx, w, func() { session.DropRetiredRoutes(w) })
	}
	for _, n := range closed {
		connections -= n
	}
	g.tellReload(api.Reload{
		Number: number, Method: api.InPlace, Took: pause.Seconds(), Kept: max(connections, 0), Closed: closed, From: g.given.Version, To: g.given.Version,
	})
	g.bulletin.Started(g.process.loaded, r.old.bulletin) // scripts wait for its last line
	return g, nil
}

// switchGenerations binds the new addresses, and then has the new generation take all new clients. It returns for how long
// the loops stood still.
func (r *Reload) switchGenerations() (pause time.Duration, err error) {
	old, g, sockets := r.old, r.next, r.sockets()
	if err := old.CutOff(g.Outlook()); err != nil {
		return 0, err
	}
	g.process.began, g.process.loaded, g.process.reloads = old.process.began, time.Now(), old.process.reloads+1
	g.runOn(old.listeners.Engine, old.traffic.Sessions)
	routes, realms := old.services.describeRoutes(), realmsOf(old.cfg)
	g.services.clearPacing(routes)
	g.migration.prepare(realms)

	g.availability.Lock()
	defer g.availability.Unlock()
	g.services.markRoutes()
	resumeInput := old.services.hold() // feeds and UDP readers post nothing to the loops meanwhile
	defer resumeInput()
	if err := sockets.Bind(); err != nil {
		return 0, err
	}
	defer sockets.Finish()

	old.tasks.Cancel()
	g.services.eachPool((*upstream.Pool).AwaitReview)
	g.tunnels.Activate(old.tunnels)
	g.management.openCenters(g.services)
	began := time.Now()
	g.listeners.Engine.Park(func() {
		r.retireRoutes(routes, realms)
		g.activate()
		g.members.Own.FillTable()
		o := g.frontOptions()
		for _, w := range g.listeners.Workers {
			w.Reconfigure(o)
			g.configure(w)
		}
		sockets.Switch() // clients get the new routes from here on
		g.scope.Commit() // frees the counters and health of what is not configured any more
		g.current.Store(g)
	})
	pause = time.Since(began)
	g.limitConnections(g.listeners.Engine)
	return pause, nil
}

// retireRoutes marks the old routes, whose descriptions are given, so that [migration] moves their conversations.
func (r *Reload) retireRoutes(described []keptRoute, realms map[string]*keptRealm) {
	retired := retiredRoutes(described, realms)
	for i, route := range r.old.services.routes() {
		route.Retire(retired[i])
	}
	if bridge := r.old.listeners.Bridge; bridge != nil {
		bridge.Retire(struct{}{}) // it has no rules, and nothing to migrate
	}
}

// stopOld ends the background work of the old generation. Its requests in flight need none of that.
func (r *Reload) stopOld() {
	for _, s := range r.old.services.list {
		s.stop()
	}
	r.old.release()                       // before the new ACME manager starts, or both would order the same certificates
	r.old.lifetime.Go(r.old.stores.Close) // a folder on a network may not answer
}

// startNext starts the background work of the new generation, and points the admin API at it.
func (r *Reload) startNext() {
	g := r.next
	g.services.reconsiderAll()
	if g.drain.isPaused() {
		g.tunnels.Drain(true) // those to a new outer gateway
	}
	g.startServices()
	g.startTasks()
	g.management.server.Reconfigure(g.views())
}
