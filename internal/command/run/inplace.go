package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/logs"
)

// A prepared is a gateway generation built from the configuration on disk, or the error that prevented it.
type prepared struct {
	reload *gateway.Reload
	cfg    *conf.Config
	files  conf.Files // the configuration files that were read
	loaded conf.Diagnostics
	err    error
}

// inPlace performs a reload within the process. If the change needs a new process, it changes nothing and returns the
// reason as obstacle.
func (r *reloader) inPlace(ctx context.Context, q request, v *api.Reload) (obstacle string, err error) {
	p := r.prepareWithin(ctx, q.dryRun)
	if p.files != nil && !q.dryRun {
		r.try(p.files)
	}
	if p.err != nil {
		return "", p.err
	}
	if obstacle = p.reload.Obstacle(); obstacle != "" {
		p.reload.Discard()
		return obstacle, nil
	}
	found := review(ctx, &r.panics, p.cfg, p.loaded)
	if q.dryRun {
		defer p.reload.Discard()
		v.Warnings = p.cfg.Warnings()
		v.Forecast, err = p.reload.DryRun(ctx)
		return "", err
	}
	next, err := p.reload.Commit(q.number)
	if err != nil {
		return "", err
	}
	lastWords(describe(r.options.Config, p.cfg, p.loaded))
	logNotes(r.log, found.Notes)
	r.use(next, p.cfg, false)
	return "", nil
}

// prepareWithin calls prepare with a timeout, in case a file server or name server does not respond.
func (r *reloader) prepareWithin(ctx context.Context, dryRun bool) prepared {
	result, abandoned := make(chan prepared), make(chan struct{})
	defer close(abandoned)
	g := r.gateway
	go func() {
		var p prepared
		p.err = r.panics.Run("reload", func() error { return r.prepare(g, dryRun, &p) })
		select {
		case result <- p:
		case <-abandoned:
			if p.reload != nil {
				p.reload.Discard()
			}
		}
	}()
	select {
	case p := <-result:
		return p
	case <-ctx.Done():
		return prepared{err: errStopping}
	case <-time.After(preflightTimeout):
		return prepared{err: fmt.Errorf("the configuration was not loaded within %v; check for an unresponsive file server or DNS server", preflightTimeout)}
	}
}

// prepare reads the configuration, and builds the successor of g.
func (r *reloader) prepare(g *gateway.Gateway, dryRun bool, p *prepared) (err error) {
	r.options.reenterWorkDir()
	reading := r.options.Reading.Fresh()
	p.cfg, p.loaded = check.Load(r.options.Config, reading)
	p.files = reading.Files
	log, access := slog.New(slog.DiscardHandler), (*logs.AccessLog)(nil)
	if p.cfg != nil && dryRun {
		if err := logs.CheckAccess(p.cfg.Gateway.AccessLog); err != nil {
			return err
		}
	}
	if p.cfg != nil && !dryRun {
		log = r.log
		if access, err = openAccessLog(r.logs, p.cfg); err != nil {
			return err
		}
	}
	if p.cfg != nil {
		if p.reload, err = g.Prepare(p.cfg, log, access); err == nil {
			return nil
		}
	}
	return configError(faultsOf(r.options.Config, reading, err))
}

// load reads a configuration, and returns it with its diagnostics as text. The configuration is nil if it has errors.
func load(file string, o conf.Options) (*conf.Config, string) {
	cfg, faults := check.Load(file, o)
	return cfg, describe(file, cfg, faults)
}

// describe returns the diagnostics of a file as text. cfg is nil if it has errors.
func describe(file string, cfg *conf.Config, faults conf.Diagnostics) string {
	diagnostics := faults.String()
	if cfg != nil && cfg.Skipped > 0 {
		diagnostics += fmt.Sprintf("%s: %d element(s) without effect, listed above\n", file, cfg.Skipped)
	}
	return diagnostics
}

// faultsOf returns the output of 'kzfast check' for a configuration that has failed to load, or err if the check finds
// nothing.
func faultsOf(file string, o conf.Options, err error) string {
	var faults strings.Builder
	if check.Report(&faults, io.Discard, []string{file}, o, true, nil) {
		fmt.Fprintln(&faults, cmp.Or(err, errChangedWhileRead))
	}
	return faults.String()
}

// accessLogOf returns the target and the format of the access log. The target is "" if cfg wants none.
func accessLogOf(cfg *conf.Config) (target string, json bool) {
	return cfg.Gateway.AccessLog, cfg.Gateway.AccessLogJSON
}

// openAccessLog opens the access log of cfg, or returns nil if none is configured.
func openAccessLog(log *logs.Log, cfg *conf.Config) (*logs.AccessLog, error) {
	if cfg.Gateway.AccessLog == "" {
		return nil, nil
	}
	return log.Access(accessLogOf(cfg))
}

// errChangedWhileRead is the error for a file that failed to load, but has no fault when it is read again.
var errChangedWhileRead = errors.New("the configuration changed while it was being read; reload again")

// errNoExec is the error for a reload that needs a new process, on a system without binary upgrades.
var errNoExec = errors.New("that needs a new process, which only Linux can start without closing connections; drain the member and restart it")
