package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/operators/process"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/snapshot/takeover"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// A reloader applies the configuration and the binary on disk: within the process if possible, and otherwise by execve.
// It implements [admin.Reloads].
//
//	SIGHUP, operators ─▶ serve ─▶ attempt: in place, or rehearse, hand over, execve
//	SIGTERM ───────────▶   ▲ ◀── may the process be replaced now? ──┘
type reloader struct {
	log      *slog.Logger
	logs     *logs.Log
	options  Options
	panics   panics.Catcher
	signals  *signals
	requests chan request
	ready    chan chan error // an attempt asks serve whether it may replace the process

	manager  serviceManager // owned by the attempt in progress, if any
	profiles *profileServer
	missing  *missing.Resources

	supported bool // this system supports binary upgrades

	// State of the running generation, owned by the attempt in progress, if any.
	gateway    *gateway.Gateway
	accessLog  string
	accessJSON bool
	unfollow   func() // stops watching the configuration for changes; nil if it is not watched

	mu       sync.Mutex
	last     api.Reload
	stopping bool
	inUse    conf.Files
	tried    conf.Files // the configuration files of the latest reload, successful or not
}

// A request asks for a reload or a dry run.
type request struct {
	number int64
	dryRun bool
}

var (
	errStopping  = errors.New("the gateway is shutting down")
	errReloading = errors.New("a reload is in progress")
)

func newReloader(all *logs.Log, o Options, s *signals) *reloader {
	log := all.Logger()
	return &reloader{
		log: log, logs: all, options: o, panics: panics.Catcher{Logger: log}, signals: s, supported: takeover.Supported, missing: all.Missing(),
		requests: make(chan request, 1), ready: make(chan chan error),
	}
}

// Reload implements [admin.Reloads].
func (r *reloader) Reload(dryRun bool) (api.Reload, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.stopping:
		return r.last, errStopping
	case r.last.State == api.Reloading:
		return r.last, errReloading
	}
	q := r.next(dryRun)
	select {
	case r.requests <- q:
		return r.last, nil
	default:
		return r.last, errReloading
	}
}

// next returns a new numbered request. Numbers derive from the clock, so they keep increasing after a restart.
func (r *reloader) next(dryRun bool) request {
	r.last = api.Reload{Number: max(r.last.Number+1, time.Now().UnixMilli()), State: api.Reloading}
	return request{r.last.Number, dryRun}
}

// Reloaded implements [admin.Reloads].
func (r *reloader) Reloaded() api.Reload {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// reportResult logs the result of a reload, and stores it for the admin API.
func (r *reloader) reportResult(v api.Reload) {
	switch v.State {
	case api.Reloaded:
		r.log.Info(v.Text, "event", "config.reloaded")
	case api.Refused:
		r.log.Error("not reloaded, everything goes on as it was", "event", "config.rejected", "err", v.Text)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = v
}

// serve runs a reload for each SIGHUP or admin request, and returns when a signal stops the gateway.
func (r *reloader) serve(ctx context.Context) {
	defer r.stopFollowing()
	ctx, cancel := context.WithCancelCause(ctx)
	stop := func() { cancel(errStopping) }
	defer stop()
	done := make(chan struct{}, 1)
	for busy := false; ; {
		hangups, asked := r.signals.reload, r.requests
		if busy {
			hangups, asked = nil, nil
		}
		var q request
		select {
		case <-r.signals.stop:
			if stop(); busy {
				<-done
			}
			r.refuseAll()
			return
		case answer := <-r.ready:
			answer <- r.signals.pause()
			continue
		case <-done:
			busy = false
			continue
		case q = <-asked:
		case <-hangups:
			r.mu.Lock()
			q = r.next(false)
			r.mu.Unlock()
		}
		busy = true
		go func() {
			r.attempt(ctx, q)
			done <- struct{}{}
		}()
	}
}

// refuseAll refuses any pending reload request and all later ones, because the gateway is shutting down.
func (r *reloader) refuseAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopping = true; r.last.State == api.Reloading {
		r.last.State, r.last.Text = api.Refused, errStopping.Error()
	}
}

// attempt runs one reload or dry run. It does not return if the process is replaced.
func (r *reloader) attempt(ctx context.Context, q request) {
	v, before := api.Reload{Number: q.number, State: api.Foreseen}, r.gateway
	if !q.dryRun {
		r.manager.notify(daemon.SdNotifyReloading, "reloading")
	}
	err := r.panics.Run("reload", func() error { return r.apply(ctx, q, &v) })
	r.logs.CloseAccessExcept(r.accessLog, r.accessJSON)
	if r.gateway != before { // the new generation has already reported the result
		r.manager.notify(daemon.SdNotifyReady, cmp.Or(r.Reloaded().Text, "running"))
		return
	}
	if err != nil {
		v.State, v.Text = api.Refused, err.Error()
		if f, ok := errors.AsType[configError](err); ok {
			v.Check = string(f)
		}
	}
	if !q.dryRun {
		r.gateway.NotReloaded(v.Text)
		r.manager.notify(daemon.SdNotifyReady, "not reloaded: "+v.Text)
	}
	r.reportResult(v)
}

// apply reloads in place if possible, and otherwise by a binary upgrade. If the binary has changed, it may know other
// options, so only the new binary reads the configuration.
func (r *reloader) apply(ctx context.Context, q request, v *api.Reload) (err error) {
	obstacle := "the binary on disk has changed"
	if !process.ProgramChanged() {
		if obstacle, err = r.inPlace(ctx, q, v); obstacle == "" {
			return err
		}
	}
	if !r.supported {
		return fmt.Errorf("%s: %w", obstacle, errNoExec)
	}
	if !q.dryRun {
		r.log.Info("reloading with a new process", "reason", obstacle)
	}
	if err = r.replace(ctx, r.gateway, q, v); v.Forecast != nil {
		v.Forecast.Reason = obstacle
	}
	return err
}

func (r *reloader) replace(ctx context.Context, g *gateway.Gateway, q request, v *api.Reload) error {
	program, err := process.Program()
	if err != nil {
		return err
	}
	next, err := runPreflight(ctx, program, r.options)
	if next != nil && !q.dryRun {
		r.try(next.Config)
	}
	if err == nil {
		err = g.CheckUpgrade(next)
	}
	if err != nil {
		return err
	}
	if q.dryRun {
		v.Warnings = next.ConfigWarnings
		v.Forecast, err = g.DryRun(ctx, next)
		return err
	}
	return r.upgrade(ctx, g, q.number, program, next)
}

// mayReplace returns an error if the gateway is shutting down. Once it has succeeded, signals are no longer handled.
func (r *reloader) mayReplace(ctx context.Context) error {
	answer := make(chan error, 1)
	select {
	case r.ready <- answer:
		return <-answer
	case <-ctx.Done():
		return errStopping
	}
}
