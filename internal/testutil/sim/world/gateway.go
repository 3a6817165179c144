//go:build linux

package world

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

const (
	version  = "simulated"
	execTime = 30 * time.Millisecond // from the snapshot of an upgrade to the start of the new program
)

// errExited is the result of a command for a gateway that has exited, or exits meanwhile.
var errExited = errors.New("the gateway has exited")

// A Gateway is a kzfast process. Its methods take the place of package run, which turns signals into the same calls.
type Gateway struct {
	Dir string // has its configuration file

	world   *World
	file    string
	process *kernel.Process
	running *gateway.Gateway
	socket  string        // of the admin API
	busy    chan struct{} // held during a reload, an upgrade or a shutdown
	reloads int64
}

// StartGateway starts a gateway on h, and returns when it serves. If it cannot start, the world ends with a finding.
func (h *Host) StartGateway(xml string) *Gateway {
	w := h.world
	g := &Gateway{Dir: filepath.Join(w.dir, h.Name), world: w, process: h.Start(h.Name, nil), busy: make(chan struct{}, 1)}
	for n := 2; errors.Is(os.Mkdir(g.Dir, 0o700), os.ErrExist); n++ {
		g.Dir = filepath.Join(w.dir, fmt.Sprint(h.Name, "-", n))
	}
	g.file = filepath.Join(g.Dir, "gateway.xml")
	w.writeFile(g.file, xml)
	if err := do(g.process, func() error { return g.start(conf.Options{}, nil) }); err != nil {
		w.Fatalf("start", "the gateway on %s does not start: %v", h.Name, err)
	}
	return g
}

// do runs f in p.
func do(p *kernel.Process, f func() error) error {
	err := errExited
	p.Do(func() { err = f() })
	return err
}

// start runs in a new process. snapshot is that of an upgrade, or nil.
func (g *Gateway) start(reading conf.Options, snapshot []byte) error {
	go runclock.Watch(context.Background())
	cfg, err := g.load(reading)
	if err != nil {
		return err
	}
	o := gateway.Options{Logger: g.logger(), Version: version, Resolver: resolver.Default, Snapshot: snapshot, Commit: func() {}}
	if o.Access, err = openAccessLog(cfg); err != nil {
		return err
	}
	g.socket = adminSocket(cfg)
	g.running, err = gateway.Launch(context.Background(), cfg, o)
	return err
}

func (g *Gateway) load(reading conf.Options) (*conf.Config, error) {
	cfg, faults := check.Load(g.file, reading)
	if cfg == nil {
		return nil, check.Failure(faults.Errors())
	}
	return cfg, nil
}

func (g *Gateway) logger() *slog.Logger { return slog.New(timelineHandler{world: g.world}) }

func openAccessLog(cfg *conf.Config) (*logs.AccessLog, error) {
	if cfg.Gateway.AccessLog == "" {
		return nil, nil
	}
	all, err := logs.New(io.Discard, "text", slog.LevelInfo)
	if err != nil {
		return nil, err
	}
	return all.Access(cfg.Gateway.AccessLog, cfg.Gateway.AccessLogJSON)
}

// begin waits for an earlier command to end.
func (g *Gateway) begin(command string) (end func()) {
	g.busy <- struct{}{}
	g.reloads++
	g.world.Notef("%s %s", command, g.process.Name)
	return func() { <-g.busy }
}

// Reload replaces the configuration file and acts as SIGHUP does: it reloads in place, or upgrades if the change needs that.
func (g *Gateway) Reload(xml string) error {
	defer g.begin("reloads")()
	g.world.writeFile(g.file, xml)
	obstacle := ""
	err := do(g.process, func() error {
		cfg, err := g.load(conf.Options{}.Fresh())
		if err != nil {
			return err
		}
		access, err := openAccessLog(cfg)
		if err != nil {
			return err
		}
		reload, err := g.running.Prepare(cfg, g.logger(), access)
		if err != nil {
			return err
		}
		if obstacle = reload.Obstacle(); obstacle != "" {
			reload.Discard()
			return nil
		}
		next, err := reload.Commit(g.reloads)
		g.running = cmp.Or(next, g.running)
		return err
	})
	if obstacle != "" {
		return g.upgrade()
	}
	return err
}

// Terminate acts as SIGTERM does, and returns when the process has exited.
func (g *Gateway) Terminate() {
	defer g.begin("terminates")()
	g.process.Do(func() {
		if err := gateway.Shutdown(context.Background(), context.Background(), g.running); err != nil {
			g.world.Failf("incomplete-stop", "%s: %v", g.process.Name, err)
		}
		g.world.Notef("exits")
	})
	g.process.Kill()
}

// Kill acts as SIGKILL does.
func (g *Gateway) Kill() {
	g.world.Notef("kills %s", g.process.Name)
	g.process.Kill()
}

// Pause acts as SIGSTOP does. It adds no line to the timeline, so that many pauses can imitate a starved machine.
func (g *Gateway) Pause() { g.process.Pause() }

// Resume acts as SIGCONT does.
func (g *Gateway) Resume() { g.process.Resume() }

// Process returns the present process of g. An upgrade replaces it.
func (g *Gateway) Process() *kernel.Process { return g.process }
