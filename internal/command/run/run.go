// Package run runs one gateway as a process: it loads a configuration, serves until a signal, and reloads, within the
// process or by replacing it. It also tunes the garbage collector, and reports the state to the service manager.
package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/snapshot/takeover"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// Options holds the command-line settings of a gateway.
type Options struct {
	Config    string // path of the configuration file
	Reading   conf.Options
	Version   string
	Log       io.Writer
	LogFormat string // text or json
	Verbose   bool   // log debug messages
	Profiles  string // where to serve Go profiles: a loopback address or unix:PATH; "" disables them
	// Timestamps is the default of kz:log.timestamps.
	Timestamps bool
	// Generate sets Config and Reading for a gateway without a file, and is nil for one with a file. It may read and
	// write files, so a process that inherits the result does not call it.
	Generate func(*Options) error

	workDir string // the working directory as named at startup, possibly through a symbolic link; "" if unknown
}

// reenterWorkDir changes to workDir again, so that relative paths resolve as they would after a restart. If the
// directory is gone, the process stays where it is.
func (o *Options) reenterWorkDir() { _ = os.Chdir(o.workDir) }

// locate determines which configuration to load, and stores it in o. inherited holds the configuration files that were
// passed on in a binary upgrade, or is nil.
func (o *Options) locate(inherited conf.Files) error {
	name := ""
	if inherited != nil {
		name = o.Reading.Inherit(inherited)
	}
	switch {
	case name == "" && o.Generate != nil:
		return o.Generate(o)
	case name != "" && !conf.IsStream(name): // keep o.Config for a stream, which a preflight process reads under another name
		o.Config = name
	}
	return nil
}

// timestamps reports whether text lines of the log begin with the time.
func (o *Options) timestamps(cfg *conf.Config) bool {
	return cfg.Gateway.LogTimestamps.Or(o.Timestamps)
}

// ErrReported is returned when the gateway has already logged why it exits.
var ErrReported = errors.New("reported")

// Gateway runs a gateway until a signal ends it.
func Gateway(ctx context.Context, o Options) error {
	level := slog.LevelInfo
	if o.Verbose {
		level = slog.LevelDebug
	}
	log, err := logs.New(o.Log, o.LogFormat, level)
	if err != nil {
		return err
	}
	defer log.Close()
	log.SetTimestamps(o.Timestamps)
	o.workDir, _ = os.Getwd()
	go runclock.Watch(context.WithoutCancel(ctx))
	return serve(ctx, o, log)
}

// serve loads the configuration, starts the gateway and serves until a signal. The first SIGTERM or SIGINT starts a
// graceful shutdown, and a second closes all connections at once. If the start fails, the log is flushed before the
// reason is written to standard error.
func serve(ctx context.Context, o Options, all *logs.Log) (err error) {
	log := all.Logger()
	signals := watchSignals(all)
	defer signals.end()
	r := newReloader(all, o, signals)
	if r.profiles, err = newProfileServer(o.Profiles, log); err != nil {
		return err
	}
	defer r.profiles.close()
	before, err := takeover.Receive()
	if err != nil {
		log.Error("connections lost", "err", err)
	}
	resolver.Default.Import()
	if before != nil {
		err = r.resume(ctx, before)
	} else {
		err = r.launch(ctx)
	}
	if err != nil {
		return err
	}
	defer tendHeap()()
	r.serve(ctx)
	g := r.gateway
	r.manager.notify(daemon.SdNotifyStopping, "clients are sent to other members")

	drain, cut := context.WithCancel(ctx)
	defer cut()
	go cancelOnSignal(signals.stop, drain, cut)
	if err := gateway.Shutdown(ctx, drain, g); err != nil {
		log.Error("stop incomplete", "err", err)
		return ErrReported
	}
	return nil
}

// launch starts the gateway of a process that has no clients yet. Any step that fails is fatal.
func (r *reloader) launch(ctx context.Context) error {
	if err := r.options.locate(nil); err != nil {
		return err
	}
	if err := r.profiles.open(ctx); err != nil {
		return err
	}
	collect := deferCollection()
	cfg, diagnostics := r.loadFirst()
	collect()
	if cfg == nil {
		r.logs.Close()
		lastWords(diagnostics + "Gateway failed to launch\n")
		return ErrReported
	}
	lastWords(diagnostics)
	logNotes(r.log, check.Notes(cfg))
	limitMemory(r.log)
	limitGarbage()
	collect = deferCollection()
	defer collect()
	g, err := r.start(ctx, cfg)
	if err != nil {
		return r.reportFailure(cfg, err)
	}
	r.use(g, cfg, false)
	r.manager.notify(daemon.SdNotifyReady, "running")
	return nil
}

// loadFirst loads the configuration at startup. It keeps the text for later reloads, in case it came from a stream.
func (r *reloader) loadFirst() (*conf.Config, string) {
	o := &r.options
	cfg, diagnostics := load(o.Config, o.Reading)
	if cfg != nil {
		r.logs.SetTimestamps(o.timestamps(cfg))
		o.Reading = o.Reading.Fresh()
		o.Reading.Text = cfg.Files().Text() // for reloads: a stream cannot be read again
	}
	return cfg, diagnostics
}

func (r *reloader) start(ctx context.Context, cfg *conf.Config) (g *gateway.Gateway, err error) {
	o := r.gatewayOptions()
	if o.Access, err = openAccessLog(r.logs, cfg); err != nil {
		return nil, err
	}
	return gateway.Launch(ctx, cfg, o)
}

func (r *reloader) gatewayOptions() gateway.Options {
	return gateway.Options{
		Logger: r.log, Version: r.options.Version, Log: r.logs, Metrics: []metrics.Source{r.logs.Metrics},
		Reloads: r, Reloaded: r.reportResult, Resolver: resolver.Default, Missing: r.missing,
	}
}

// reportFailure logs why the gateway of cfg has failed to start, and closes the log.
func (r *reloader) reportFailure(cfg *conf.Config, err error) error {
	if cfg.Bare {
		r.log.Error("server not started", "err", err)
	} else {
		r.log.Error("Error starting Gateway: caught exception " + err.Error())
	}
	r.logs.Close()
	lastWords(fmt.Sprintf("kzfast: %v\nGateway failed to launch\n", err))
	return ErrReported
}

func logNotes(log *slog.Logger, notes []string) {
	for _, note := range notes {
		log.Warn("configuration checked", "note", note)
	}
}

// cancelOnSignal calls cut when a stop signal arrives. It returns when drain ends.
func cancelOnSignal(signals <-chan os.Signal, drain context.Context, cut func()) {
	for drain.Err() == nil {
		select {
		case <-signals:
			cut()
		case <-drain.Done():
		}
	}
}
