package process

import (
	"context"
	"math"
	"os"
	"runtime"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/util/build"
)

// Info provides the process's version, uptime and resource usage to the admin API and the metrics. Each configuration
// reload creates a new one.
type Info struct {
	Version string
	Config  *conf.Config
	Engine  *engine.Engine
	Loops   int
	Began   time.Time // Began is the time of the first start, before any reload or upgrade.
	Loaded  time.Time // Loaded is when the current configuration took effect.
	Reloads int       // Reloads counts the reloads and upgrades so far.

	cpu   cpuMeter
	files fileCounter
}

// Describe returns the host, program and configuration of the process, for the admin API.
func (p *Info) Describe() *api.Process {
	host, _ := os.Hostname()
	program, _ := os.Executable()
	return &api.Process{
		Host: host, PID: os.Getpid(), Go: runtime.Version(), System: runtime.GOOS + "/" + runtime.GOARCH, Config: p.Config.File,
		ConfigHash: p.Config.Hash(), Program: program, Time: time.Now(),
	}
}

// FillStats adds the process's connections, CPU, memory and open files to f.
func (p *Info) FillStats(f *api.Figures) {
	s := p.Engine.Stats()
	for _, p := range s.Ports[1:] {
		f.Connections += int(p.Conns)
	}
	f.QueuedBytes, f.LoopLag = s.Pending, s.Lag.Seconds()
	f.Goroutines = runtime.NumGoroutine()
	u := readUsage()
	f.CPU = p.cpu.read(time.Now(), u.cpu, usableCores)
	f.Memory, f.Files, f.FilesLimit = u.memory, p.files.count(p.Engine.Sockets()), u.filesLimit
	if limit := p.Engine.RuntimeLimit(); limit != math.MaxInt64 {
		f.MemoryLimit = uint64(limit)
	}
}

// Troubles returns an alarm if memory is nearly full, or so full that the member refuses clients.
func (p *Info) Troubles(time.Time) []api.Trouble {
	m := p.Engine.Memory()
	if m.Free() >= m.Reserve()*5/4 {
		return nil
	}
	t := api.Trouble{Lasts: 10 * time.Second, Alarm: api.Alarm{
		Name: "memory_scarce", Severity: api.Warning, Text: "memory is nearly full: " + m.String(),
		Remedy: "give the member more memory, or add a member; 'kzfast doctor --clients N' shows how much N clients need",
	}}
	if m.Full {
		t.Lasts, t.Text = 0, "memory is full, so this member accepts no new clients: "+m.String()
	}
	return []api.Trouble{t}
}

// CheckIOUring returns a note for 'kzfast doctor' if io_uring is not in use.
func (p *Info) CheckIOUring(context.Context) []api.Finding {
	if p.Engine.Stats().Rings > 0 {
		return nil
	}
	return []api.Finding{{Text: "io_uring is not in use, which costs a few percent of CPU time under load; the system, a seccomp filter or KZFAST_SENDS rules it out"}}
}

// compatible is the last release of KAAZING Gateway whose configurations and clients are served.
const compatible = "5.6"

// Measure emits the metrics of the build, the start and the latest reload.
func (p *Info) Measure(e metrics.Emitter) {
	e.Value(metrics.BuildInfo, 1, p.Version, build.This().Commit, runtime.Version(), compatible)
	e.Value(metrics.RingLoops, float64(p.Engine.Stats().Rings))
	e.Value(metrics.StartTime, float64(p.Began.UnixMilli())/1000)
	e.Value(metrics.ReloadTime, float64(p.Loaded.UnixMilli())/1000)
	e.Value(metrics.ConfigHash, 1, p.Config.Hash())
	e.Value(metrics.UpgradeGeneration, float64(p.Reloads))
}
