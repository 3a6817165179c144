package gateway

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/operators/management"
	"github.com/kzfast/kzfast/internal/gateway/operators/process"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	"github.com/kzfast/kzfast/internal/gateway/reload/upgrade"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/util/fileutil"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// This file implements the gateway's part in binary upgrades and their dry runs, using the packages upgrade and dryrun.

func (g *Gateway) forDryRun() *dryrun.Generation {
	return &dryrun.Generation{
		Config: g.cfg, Release: g.opts.Version, Services: g.services.catalog, Listeners: g.listeners, Workers: g.traffic.Sessions,
		Tunnels: g.tunnels, Certificates: g.stores.Keys, ClusterPort: members.Port{Members: g.members}, Drains: g.backendDrains,
	}
}

func (g *Gateway) forUpgrade() upgrade.Generation {
	return upgrade.Generation{Log: g.log, Panics: &g.panics, Services: g.services.catalog, Listeners: g.listeners, Tunnels: g.tunnels, Relays: g.relays}
}

// PlanUpgrade runs in the new program before an upgrade, and returns its plan for cfg. It builds a gateway without
// starting it, and tests whether its ports can be bound.
func PlanUpgrade(cfg *conf.Config, version string) (*dryrun.Plan, error) {
	if err := logs.CheckAccess(cfg.Gateway.AccessLog); err != nil {
		return nil, err
	}
	g, err := New(cfg, Options{Version: version, Resolver: resolver.Default})
	if err != nil {
		return nil, err
	}
	for _, b := range management.Binds(g.cfg) {
		if _, err := b.Resolve(g.cfg.Resolver()); err != nil {
			return nil, fmt.Errorf("<%s>: %w", b.Option, err)
		}
	}
	next := g.forDryRun()
	o := next.Plan()
	o.Blocked, o.Cluster, o.KnowsDefaults = next.BlockedAddresses(), next.BlockedClusterPorts(), true
	o.Config = g.cfg.Snapshot(g.stores.Contents())
	return o, nil
}

// CheckUpgrade returns an error if the process cannot safely be replaced by the new binary that next describes.
func (g *Gateway) CheckUpgrade(next *dryrun.Plan) error {
	if err := formats.CheckTakeover(next.Release, next.Reads); err != nil {
		return upgrade.TakeoverError(next.Release, g.opts.Version, err)
	}
	running := g.forDryRun()
	return cmp.Or(running.CheckCertificates(next), upgrade.CheckResources(g.listeners.Engine), running.CheckAddresses(next))
}

// DryRun reports which clients an upgrade to next would close.
func (g *Gateway) DryRun(ctx context.Context, next *dryrun.Plan) (*api.Forecast, error) {
	return dryrun.Upgrade(ctx, g.forDryRun(), next)
}

// Upgrade passes all connections to the new process, which next describes: see [upgrade.Run]. number identifies the
// upgrade to operators.
func (g *Gateway) Upgrade(ctx context.Context, number int64, next *dryrun.Plan, exec func(state []byte, files []int) error) error {
	o := upgrade.Options{
		Config: g.cfg, Workers: g.traffic.Sessions, Cluster: g.members.Joined, ACME: g.acme, Management: g.management,
		Next: next, Changes: dryrun.CompareRoutes(g.forDryRun(), next, reload.RealmsOf(g.cfg)), SaveComponents: g.saveComponents,
	}
	header := &wire.State{Release: g.opts.Version, Previous: g.cfg.Snapshot(g.stores.Contents()), Number: number, Realms: reload.RealmsOf(g.cfg)}
	return upgrade.Run(ctx, g.forUpgrade(), o, header, exec)
}

// restoreConnections takes over the connections of the old process. It does nothing unless this process was started by
// a binary upgrade.
func (g *Gateway) restoreConnections() {
	if g.before == nil {
		return
	}
	o := upgrade.RestoreOptions{Migration: g.migration, InheritFailures: g.services.inheritFailures}
	o.Commit = func() {
		g.opts.Commit()
		g.committed = true
	}
	result, ok := upgrade.Restore(g.forUpgrade(), o, g.before)
	if ok {
		result.To, result.Removed = g.opts.Version, dryrun.RemovedSince(g.before.Routes, g.forDryRun().Plan())
		g.reportReload(result)
	}
}

// finishUpgrade completes an upgrade in the new process: it restores the last components, and closes the inherited
// sockets that are unused.
func (g *Gateway) finishUpgrade() {
	s := g.before
	if s == nil {
		return
	}
	g.restore(afterClients)
	g.before = nil
	g.management.CloseUnused()
	if s.Member != nil {
		s.Member.Close()
	}
	g.management.Changes.Unlock()
	awaitPrivilege(g)
}

// awaitPrivilege raises an alarm while the gateway listens on an inherited port below 1024 that its binary lacks the
// privilege to open, because the next restart would fail.
func awaitPrivilege(g *Gateway) {
	program, _ := process.Program() // Without a path, the program counts as having no capability.
	current := &g.current
	check := func() error {
		blocked := accept.Upgrade{Listeners: current.Load().listeners}.Privileged()
		i := slices.IndexFunc(blocked, accept.Blocked.IsDenied)
		if i < 0 || fileutil.HasCapabilities(program) {
			return nil
		}
		return fmt.Errorf("port %d is open, but the next start could not open it", blocked[i].Port)
	}
	g.opts.Missing.Open(g.lifetime.Ctx, missing.Resource{Name: "the capability for ports below 1024", Remedy: process.SetcapHint(program), Open: check})
}
