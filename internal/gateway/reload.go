package gateway

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/session"
)

// A Reload holds a gateway that was built from a new configuration alongside the running one, and is not active yet.
// The caller must either commit or discard it.
type Reload struct{ old, next *Gateway }

// Prepare builds the generation of cfg, which writes to log and access. The caller must Commit or Discard it, and may
// not prepare another or stop g before that.
func (g *Gateway) Prepare(cfg *conf.Config, log *slog.Logger, access *logs.AccessLog) (*Reload, error) {
	o := g.opts
	o.Logger, o.Access, o.RollbackReason = log, access, ""
	next, err := newGeneration(cfg, o, g)
	if err != nil {
		return nil, err
	}
	return &Reload{g, next}, nil
}

// Discard frees the new generation without activating it.
func (r *Reload) Discard() {
	for _, s := range r.next.services.withPools() {
		s.stop()
	}
	r.next.discard()
}

// Obstacle describes the configuration change that requires a new process. It returns "" if there is none.
func (r *Reload) Obstacle() string {
	old, next := r.old.cfg.Gateway, r.next.cfg.Gateway
	old.Loops, next.Loops = r.old.loops(), r.next.loops() // Writing the default explicitly is not a change.
	if option := conf.Changed(conf.NewProcess, &old, &next); option != "" {
		return "<" + option + "> has changed"
	}
	return cmp.Or(members.Obstacle(r.old.members, r.next.members), r.next.tunnels.Obstacle(r.old.tunnels), r.sockets().Obstacle())
}

func (r *Reload) sockets() *accept.Switchover {
	return &accept.Switchover{From: r.old.listeners, To: r.next.listeners}
}

// DryRun reports which clients Commit would close, or why it would fail.
func (r *Reload) DryRun(ctx context.Context) (*api.Forecast, error) {
	return dryrun.Reload(ctx, r.old.forDryRun(), r.next.forDryRun(), r.next.migration)
}

// Commit activates the new generation, and returns it once the sessions have moved, except those that are connecting to
// a backend. If it fails, nothing has changed, and the new generation has been discarded. number identifies the reload
// to operators.
func (r *Reload) Commit(number int64) (*Gateway, error) {
	g := r.next
	g.management.Changes.Lock() // Operators' commands wait, and then go to the new generation.
	defer g.management.Changes.Unlock()
	plan := g.forDryRun().Plan()
	removed, abandoned := dryrun.Removals(r.old.forDryRun().Plan(), plan)
	result, err := r.commit(plan)
	if err != nil {
		r.Discard()
		return nil, err
	}
	result.Number, result.From, result.To = number, g.opts.Version, g.opts.Version
	result.Removed, result.Abandoned = removed, abandoned
	g.reportReload(result)
	g.bulletin.LogStarted(g.process.Loaded, r.old.bulletin) // Scripts wait for the last line that this prints.
	return g, nil
}

func (r *Reload) commit(plan *dryrun.Plan) (api.Reload, error) {
	old, g := r.old, r.next
	if err := old.forDryRun().CheckCertificates(plan); err != nil {
		return api.Reload{}, err
	}
	g.process.Began, g.process.Loaded, g.process.Reloads = old.process.Began, time.Now(), old.process.Reloads+1
	g.runOn(old.listeners.Engine, old.traffic.Sessions)
	return reload.Commit(g.lifetime.Ctx, old.forReload(), g.forReload(), reloadHooks{r})
}

func (g *Gateway) forReload() reload.Generation {
	return reload.Generation{Config: g.cfg, Services: g.services.catalog, Listeners: g.listeners, Migration: g.migration}
}

// reloadHooks implements [reload.Hooks].
type reloadHooks struct{ *Reload }

func (r reloadHooks) LockRoutes() (unlock func()) {
	r.next.availability.Lock()
	r.next.services.markRoutes()
	return r.next.availability.Unlock
}

func (r reloadHooks) BeforePause() {
	r.old.tasks.Cancel()
	r.next.tunnels.Activate(r.old.tunnels)
	r.next.services.openCenters()
}

func (r reloadHooks) Activate() {
	g := r.next
	g.activate()
	g.members.Own.FillTable()
	o := g.frontOptions()
	for _, w := range g.listeners.Workers {
		w.Reconfigure(o)
		g.configure(w)
	}
}

func (r reloadHooks) Publish() {
	r.next.scope.Commit() // This frees the counters and health of what is no longer configured.
	r.next.current.Store(r.next)
}

func (r reloadHooks) AfterPause() { r.next.limitConnections(r.next.listeners.Engine) }

func (r reloadHooks) RestartTasks() {
	r.stopOld()
	r.startNext()
}

// stopOld stops the background tasks of the replaced configuration. Requests that are still in flight do not depend on
// them.
func (r *Reload) stopOld() {
	for _, s := range r.old.services.withPools() {
		s.stop()
	}
	r.old.release()                       // Do this before the new ACME manager starts, or both would order the same certificates.
	r.old.lifetime.Go(r.old.stores.Close) // Close in the background, because a network directory may hang.
}

// startNext starts the background work of the new generation, and points the admin API at it.
func (r *Reload) startNext() {
	g := r.next
	g.services.reconsiderAll()
	if g.drain.IsDraining() {
		g.tunnels.Drain(true) // Extend the drain to any reverse tunnels that the new configuration adds.
	}
	g.startServices()
	g.startTasks()
	g.management.Reconfigure(g.views())
}

// reportReload reports the result of a reload or a binary upgrade to operators.
func (g *Gateway) reportReload(r api.Reload) {
	if r.Finish(); g.opts.RollbackReason != "" {
		r = api.Reload{Number: r.Number, State: api.Refused, Text: g.opts.RollbackReason}
		g.NotReloaded(r.Text)
	} else {
		if n := g.cfg.Skipped; n > 0 {
			r.Text += fmt.Sprintf("; %d element(s) of the configuration without effect, see kzfast check", n)
		}
		r.Warnings = slices.Clone(g.cfg.Warnings())
		running := g.forDryRun()
		for _, text := range dryrun.DrainWarnings(running, running.Plan()) {
			r.Warnings = append(r.Warnings, "warning: "+text)
		}
		g.report.Reloaded(r.Text)
		g.report.ConfigWarnings(r.Warnings)
	}
	g.opts.Reloaded(r)
}

// NotReloaded tells operators why a reload was refused.
func (g *Gateway) NotReloaded(why string) { g.report.NotReloaded(why) }

// buildMigration creates the catalog of services, and the migration that takes over the sessions of the previous
// configuration. All routes must have been built.
func (g builder) buildMigration() {
	var list []*reload.Service
	for _, s := range g.services.list {
		claims, _ := s.run.(session.ClaimHolder)
		list = append(list, &reload.Service{Config: s.conf, Routes: s.routes, Handler: s.ws, Claims: claims, Pool: s.pool()})
	}
	g.services.catalog = reload.NewCatalog(list, g.services)
	g.migration = reload.NewMigration(reload.MigrationOptions{
		Config: g.cfg, Log: g.log, Services: g.services.catalog, Listeners: g.listeners, Traffic: g.traffic, Latest: g.shared.latestMigration,
	})
}

// onTrustChanged applies a truststore whose file has changed without a reload.
func (g builder) onTrustChanged() {
	if g.hasServed.Load() && g.current.Load() == g.Gateway {
		g.migration.CloseUntrusted()
	}
}
