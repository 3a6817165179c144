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
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/setup/check"
)

// A prepared is a generation that has been built from the files on disk, or why there is none.
type prepared struct {
	reload   *gateway.Reload
	cfg      *conf.Config
	files    conf.Files // what was read
	warnings string
	notes    []string
	err      error
}

// inPlace serves a request within the process. If the change needs a new process, it changes nothing and says why.
func (r *reloader) inPlace(ctx context.Context, q request, v *api.Reload) (obstacle string, err error) {
	p := r.prepareWithin(ctx, q.dryRun)
	if p.files != nil && !q.dryRun {
		r.try(p.files)
	}
	if p.err != nil {
		return "", p.err
	}
	if obstacle = p.reload.Obstacle(); obstacle != "" || q.dryRun {
		defer p.reload.Discard()
		if obstacle == "" {
			v.Forecast, err = p.reload.DryRun(ctx)
		}
		return obstacle, err
	}
	next, err := p.reload.Commit(q.number)
	if err != nil {
		return "", err
	}
	lastWords(p.warnings)
	logNotes(r.log, p.notes)
	r.use(next, p.cfg, false)
	return "", nil
}

// prepareWithin is prepare that gives up on files or name servers that do not answer.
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
	case <-time.After(rehearsalTime):
		return prepared{err: fmt.Errorf("the configuration was not loaded within %v; check for an unresponsive file server or DNS server", rehearsalTime)}
	}
}

// prepare reads the configuration, and builds the successor of g.
func (r *reloader) prepare(g *gateway.Gateway, dryRun bool, p *prepared) (err error) {
	r.options.reenterWorkDir()
	reading := r.options.Reading.Fresh()
	p.cfg, p.warnings = load(r.options.Config, reading)
	p.files = reading.Files
	log, access := slog.New(slog.DiscardHandler), (*logs.AccessLog)(nil)
	if p.cfg != nil && dryRun {
		if err := logs.CheckAccess(p.cfg.Gateway.AccessLog); err != nil {
			return err
		}
	}
	if p.cfg != nil && !dryRun {
		log, p.notes = r.log, check.Notes(p.cfg)
		if access, err = openAccessLog(r.logs, p.cfg); err != nil {
			return err
		}
	}
	if p.cfg != nil {
		if p.reload, err = g.Prepare(p.cfg, log, access); err == nil {
			return nil
		}
	}
	return faulty(faultsOf(r.options.Config, reading, err))
}

// load reads a configuration, and returns its diagnostics as text. It returns nil for one with errors.
func load(file string, o conf.Options) (*conf.Config, string) {
	cfg, faults := check.Load(file, o)
	said := faults.String()
	if cfg != nil && cfg.Skipped > 0 {
		said += fmt.Sprintf("%s: %d element(s) without effect, listed above\n", file, cfg.Skipped)
	}
	return cfg, said
}

// faultsOf returns what 'kzfast check' says of a configuration that gives no gateway, and err if check finds nothing.
func faultsOf(file string, o conf.Options, err error) string {
	var faults strings.Builder
	if check.Report(&faults, nil, io.Discard, []string{file}, o, true, nil) {
		fmt.Fprintln(&faults, cmp.Or(err, errChangedWhileRead))
	}
	return faults.String()
}

// accessLogOf returns the target and the format of the access log. The target is "" if cfg wants none.
func accessLogOf(cfg *conf.Config) (target string, json bool) {
	return cfg.Gateway.AccessLog, cfg.Gateway.AccessLogJSON
}

// openAccessLog returns nil if cfg wants none.
func openAccessLog(log *logs.Log, cfg *conf.Config) (*logs.AccessLog, error) {
	if cfg.Gateway.AccessLog == "" {
		return nil, nil
	}
	return log.Access(accessLogOf(cfg))
}

// errChangedWhileRead is why a file has failed to load in which a second reading finds no fault.
var errChangedWhileRead = errors.New("the configuration changed while it was being read; reload again")

// errNoExec is why a system without upgrades refuses a reload that needs one.
var errNoExec = errors.New("that needs a new process, which only Linux can start without closing connections; drain the member and restart it")
