package run

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/gateway/reload/upgrade"
	"github.com/kzfast/kzfast/internal/snapshot/takeover"
	"github.com/kzfast/kzfast/internal/util/memory"
	"github.com/kzfast/kzfast/internal/util/missing"
)

// resume starts the gateway in a process that has inherited clients in a binary upgrade. The clients wait meanwhile, so
// no step may block or be fatal. A step that needs a resource from outside the process does one of these:
//
//   - It inherits the resource: a socket, a pipe, or what [conf.Config.Snapshot] has recorded.
//   - It continues without the resource, and leaves it to r.missing, which raises an alarm and retries.
//   - It fails, and the upgrade is rolled back: the old binary gets the snapshot back. The old binary needs nothing
//     new, so it never fails in this way.
//
// docs/reference/reloads.md has the rule, and TestReleasesStartSteps makes each step fail.
func (r *reloader) resume(ctx context.Context, before *takeover.Received) error {
	// Notify the service manager again, in case it requested a reload while signals were ignored.
	r.manager.notify(daemon.SdNotifyReloading, "reloading")
	r.profiles.reopen(r.missing)
	state, err := upgrade.Summarize(before.State, before.Returned, r.options.Version)
	if err != nil {
		return r.rollBack(before, err)
	}
	resumeCollector := memory.Collector.Suspend(state.RestoreBytes(), state.Sockets) // clients wait until the gateway serves
	if err := r.options.locate(state.Config); err != nil {
		return r.rollBack(before, err)
	}
	cfg, diagnostics := r.loadFirst()
	if cfg == nil {
		return r.rollBack(before, errors.New(strings.TrimSpace(diagnostics)))
	}
	go lastWords(diagnostics)
	if !before.Returned {
		missing.Await(missing.Go(func() { r.reloadIfChanged(cfg) })) // catches a change made while SIGHUP was ignored
	}
	limitMemory(r.log)
	g, err := r.takeOver(ctx, cfg, before, state)
	if err != nil && before.State != nil {
		return r.rollBack(before, err)
	}
	if err != nil {
		return r.reportFailure(cfg, err)
	}
	resumeCollector()
	r.logs.ReportUnwritten()
	r.use(g, cfg, before.Returned)
	r.manager.notify(daemon.SdNotifyReady, cmp.Or(r.Reloaded().Text, "running"))
	go r.logFindings(cfg)
	return nil
}

func (r *reloader) reloadIfChanged(cfg *conf.Config) {
	if cfg.Changed() {
		r.signals.askForReload()
	}
}

// takeOver starts the gateway of cfg with the clients of the old process.
func (r *reloader) takeOver(ctx context.Context, cfg *conf.Config, before *takeover.Received, state upgrade.Summary) (g *gateway.Gateway, err error) {
	o := r.gatewayOptions()
	o.Snapshot, o.Commit, o.RollbackReason = before.State, before.Commit, before.Why
	o.IsRollback = before.Returned
	if path, json := accessLogOf(cfg); path != "" {
		before.Share(path)
		o.Access = r.logs.ResumeAccess(path, json, state.AccessLogPipe(path))
	}
	err = r.panics.Run("reload", func() (err error) { // after a panic, a rollback is still possible
		g, err = gateway.Launch(ctx, cfg, o)
		return err
	})
	return g, err
}

// logFindings logs the results of the checks that a first start runs. They read directories and query name servers, so
// they may block.
func (r *reloader) logFindings(cfg *conf.Config) {
	if cfg.Inherited() {
		lastWords(cfg.CheckHost(conf.SystemResolver{}).Warnings().String())
	}
	logNotes(r.log, check.Notes(cfg))
}

// rollBack rolls a failed upgrade back by executing the old binary with the snapshot. It returns only if that fails, or
// if this process is itself the result of a rollback.
func (r *reloader) rollBack(before *takeover.Received, why error) error {
	if !before.Returned {
		r.profiles.close()
		r.logs.Flush() // the exec would lose queued log lines
		why = errors.Join(why, before.Return(why.Error()))
	}
	r.log.Error("connections lost", "err", why)
	return ErrReported
}
