package run

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/memory"
	"github.com/kzfast/kzfast/internal/reload/snapshot"
	"github.com/kzfast/kzfast/internal/reload/takeover"
	"github.com/kzfast/kzfast/internal/setup/check"
	"github.com/kzfast/kzfast/internal/util/missing"
)

// resume starts the gateway of a process that has received clients. They wait meanwhile, so no step may block or be fatal.
// A step that needs something from outside the process does one of these:
//
//   - It inherits it: a socket, a pipe, or what [conf.Config.Snapshot] has recorded.
//   - It goes on without it, and leaves it to r.missing, which raises an alarm and retries.
//   - It fails, and the old program gets the snapshot back. That one needs nothing new, so it never takes this way.
//
// docs/reference/reloads.md has the rule, and TestReleasesStartSteps makes each step fail.
func (r *reloader) resume(ctx context.Context, before *takeover.Received) error {
	r.manager.tell(daemon.SdNotifyReloading, "reloading") // again, for a reload that was asked for when nobody listened
	r.profiles.reopen(r.missing)
	state, err := snapshot.Summarize(before.State, before.Returned, r.options.Version)
	if err != nil {
		return r.giveBack(before, err)
	}
	resumeCollector := memory.Collector.Suspend(state.RestoreBytes(), state.Sockets) // clients wait until the gateway serves
	if err := r.options.locate(state.Config); err != nil {
		return r.giveBack(before, err)
	}
	cfg, said := r.loadFirst()
	if cfg == nil {
		return r.giveBack(before, errors.New(strings.TrimSpace(said)))
	}
	go lastWords(said)
	if !before.Returned {
		missing.Await(missing.Go(func() { r.reloadIfChanged(cfg) })) // while SIGHUP was ignored
	}
	limitMemory(r.log)
	g, err := r.takeOver(ctx, cfg, before, state)
	if err != nil && before.State != nil {
		return r.giveBack(before, err)
	}
	if err != nil {
		return r.reportFailure(cfg, err)
	}
	resumeCollector()
	r.logs.ReportUnwritten()
	r.use(g, cfg, before.Returned)
	r.manager.tell(daemon.SdNotifyReady, cmp.Or(r.Reloaded().Text, "running"))
	go r.logFindings(cfg)
	return nil
}

func (r *reloader) reloadIfChanged(cfg *conf.Config) {
	if cfg.Changed() {
		r.signals.askForReload()
	}
}

// takeOver starts the gateway of cfg with the clients of the old process.
func (r *reloader) takeOver(ctx context.Context, cfg *conf.Config, before *takeover.Received, state snapshot.Summary) (g *gateway.Gateway, err error) {
	o := r.gatewayOptions()
	o.Before, o.Commit, o.Returned = before.State, before.Commit, before.Why
	o.CanReturn = func() bool { return !before.Returned && (!state.FromOlder || olderCanResume(cfg)) }
	if path, json := accessLogOf(cfg); path != "" {
		before.Share(path)
		o.Access = r.logs.ResumeAccess(path, json, state.AccessLogPipe(path))
	}
	err = r.panics.Run("reload", func() (err error) { // the old process may still go on
		g, err = gateway.Launch(ctx, cfg, o)
		return err
	})
	return g, err
}

// logFindings reports what the checks of a first start find. They read directories and ask name servers.
func (r *reloader) logFindings(cfg *conf.Config) {
	if cfg.Inherited() {
		lastWords(cfg.CheckHost(conf.SystemResolver{}).Warnings().String())
	}
	logNotes(r.log, check.Notes(cfg))
}

// giveBack has the old process go on, if this one cannot.
func (r *reloader) giveBack(before *takeover.Received, why error) error {
	if !before.Returned {
		r.profiles.close()
		r.logs.Flush() // what is not written yet would be lost
		why = errors.Join(why, before.Return(why.Error()))
	}
	r.log.Error("connections lost", "err", why)
	return ErrReported
}
