package gateway

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/gateway/kept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/tasks"
)

// A Reload replaces the running generation of a gateway by one with another configuration, within the process:
//
//  1. The new generation is built beside the old one, and its new addresses are bound. Only this can fail.
//  2. With all loops parked, listeners and routes switch. That takes time for each route, and none for a connection.
//  3. Conversations move to the new services in slices: see [migration]. Requests finish with the old ones.
//  4. The old generation stops when nothing waits for it any more.
type Reload struct{ old, next *Gateway }

// Prepare builds the generation of cfg, which writes to log and access. The caller must Commit or Discard it, and may
// not prepare another or stop g before that.
func (g *Gateway) Prepare(cfg *conf.Config, log, access *slog.Logger) (*Reload, error) {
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

func (r *Reload) sockets() *accept.Succession {
	return &accept.Succession{From: r.old.listeners, To: r.next.listeners}
}

// Foresee tells what Commit would do to whom, or why it would fail.
func (r *Reload) Foresee(ctx context.Context) (*api.Forecast, error) {
	next := r.next.Outlook()
	next.Blocked = r.next.BlockedAddresses()
	if err := cmp.Or(r.old.CutOff(next), r.old.CheckAddresses(next)); err != nil {
		return nil, err
	}
	return foresee(ctx, r.old, next, api.InPlace)
}

// Commit puts the new generation into service, and returns it when the conversations have moved. If it fails, nothing has
// changed, and the new generation has been discarded. number is that of the reload.
func (r *Reload) Commit(number int64) (*Gateway, error) {
	old, g := r.old, r.next
	g.management.changes.Lock() // operators' commands wait, and then go to the new generation
	defer g.management.changes.Unlock()

	before := &state{Realms: realmsOf(old.cfg)}
	routes := old.services.numberRoutes(before)
	routes.Successors = g.services.heirs(before).Successors
	g.services.unpace(before)
	r.attach()

	var pause time.Duration
	err := old.CutOff(g.Outlook())
	if err == nil {
		pause, err = r.switchOver(before, routes)
	}
	if err != nil {
		r.Discard()
		return nil, err
	}
	connections := g.process.connections()
	r.startServices()
	r.switchViews(routes)
	closed := g.migration.run()
	g.lifetime.Go(func() { retire(old) })

	for _, n := range closed {
		connections -= n
	}
	g.tellReload(api.Reload{
		Number: number, Method: api.InPlace, Took: pause.Seconds(), Kept: max(connections, 0), Closed: closed, From: g.given.Version, To: g.given.Version,
	})
	g.bulletin.Started(g.process.loaded) // scripts wait for its last line
	return g, nil
}

// attach gives the new generation the loops.
func (r *Reload) attach() {
	old, g := r.old, r.next
	g.process.began, g.process.loaded, g.process.reloads = old.process.began, time.Now(), old.process.reloads+1
	g.runOn(old.listeners.Engine, old.traffic.Sessions)
	state, since, full, off := old.members.Own.Keep()
	g.members.Own.Resume(state, since, full, slices.DeleteFunc(off, func(ref [2]string) bool { return !g.services.offers(ref[0], ref[1]) }))
}

// switchOver binds the new addresses, and then has the new generation take all new clients. It returns for how long the
// loops stood still.
func (r *Reload) switchOver(before *state, routes *kept.Routes) (pause time.Duration, err error) {
	old, g, sockets := r.old, r.next, r.sockets()
	g.availability.Lock()
	defer g.availability.Unlock()
	g.services.markRoutes()
	defer old.services.hold()()
	if err := sockets.Bind(); err != nil {
		return 0, err
	}
	defer sockets.Finish()

	old.duties.Cancel()
	g.tunnels.Succeed(old.tunnels)
	members.Succeed(old.members, g.members)
	g.management.openCenters(g.services)
	g.migration.prepare(before)
	began := time.Now()
	g.listeners.Engine.Park(func() {
		r.retireRoutes(before, routes)
		for _, s := range g.services.list {
			if s.run != nil {
				s.run.Activate()
			}
		}
		o := g.frontOptions()
		for _, w := range g.listeners.Workers {
			w.Reconfigure(o)
			g.configure(w)
		}
		sockets.Switch()
		g.scope.Commit()
		g.current.Store(g)
	})
	pause = time.Since(began)
	g.limitConnections(g.listeners.Engine)
	return pause, nil
}

func (r *Reload) retireRoutes(before *state, routes *kept.Routes) {
	for old, n := range routes.Numbers {
		var successor *session.Route
		if heir := routes.Route(n); heir != nil {
			successor = &heir.Route
		}
		old.Retire(successor, &terms{before.Routes[n], before.Realms})
	}
	if bridge := r.old.listeners.Bridge; bridge != nil {
		bridge.Retire(nil, nil)
	}
}

// startServices stops what the old generation does on its own, and starts the same in the new one.
func (r *Reload) startServices() {
	old, g := r.old, r.next
	for _, s := range old.services.list {
		s.stop()
	}
	g.availability.Lock()
	for _, s := range g.services.list {
		g.services.reconsider(s, byUpstream) // it may have new backends
	}
	g.availability.Unlock()
	if g.drain.snapshot() != nil {
		g.tunnels.Drain(true)
	}
	if old.acme != nil { // two managers would order the same certificates
		old.closeACME()
	}
	g.startServices()
	g.startDuties()
}

// switchViews shows operators the new generation, with the counts of the old one.
func (r *Reload) switchViews(routes *kept.Routes) {
	old, g := r.old, r.next
	g.refusals.Resume(old.refusals.Keep(routes), routes)
	g.balancers.Resume(old.balancers.Keep(routes), routes)
	g.members.Table.ResumeSent(old.members.Table.KeepSent())
	g.logins.Resume(old.logins.Keep(routes), routes)
	views := g.views()
	views.Metrics = append(slices.Clip(views.Metrics), metrics.Onward(metrics.Read(g.management.server.Sources()...), views.Metrics...))
	g.management.server.Reconfigure(views)
}

// retireDelay is how often an old generation is looked at until it can stop.
const retireDelay = time.Second

// retire stops an old generation.
func retire(g *Gateway) {
	ctx := g.lifetime.Ctx
	tasks.Pause(ctx, retireDelay)
	g.discard()
	foldCounts(ctx, g.current.Load())
}

// foldCounts adds what retired routes have counted to their successors.
func foldCounts(ctx context.Context, g *Gateway) {
	for _, w := range g.traffic.Sessions {
		onLoop(ctx, w, func() { session.FoldTallies(w) })
	}
}
