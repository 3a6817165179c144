package gateway

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/build"
)

// A process is what runs this member.
type process struct {
	version string
	cfg     *conf.Config
	engine  *engine.Engine
	began   time.Time // before all reloads
	loaded  time.Time // when this one did
	reloads int       // so far
	cpu     cpuMeter
}

// about describes it to operators.
func (p *process) about() *api.Process {
	host, _ := os.Hostname()
	program, _ := Program()
	return &api.Process{
		Host: host, PID: os.Getpid(), Go: runtime.Version(), System: runtime.GOOS + "/" + runtime.GOARCH, Config: p.cfg.File,
		ConfigHash: p.cfg.Hash(), Program: program, Time: time.Now(),
	}
}

// Program is the path of the program that this process runs, also when another one is there by now.
func Program() (string, error) {
	path, err := os.Executable()
	return strings.TrimSuffix(path, " (deleted)"), err
}

// A usage is what the process has of the machine.
type usage struct {
	cpu        time.Duration // used since the start
	memory     uint64        // resident bytes
	files      int
	filesLimit int
}

// readUsage asks the kernel. What a system does not tell stays 0.
func readUsage() (u usage) {
	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) == nil {
		u.cpu = time.Duration(r.Utime.Nano() + r.Stime.Nano())
	}
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) == nil {
		u.filesLimit = int(l.Cur)
	}
	u.memory, u.files = memoryAndFiles()
	return u
}

// A cpuMeter tells the share of the processors that the process has used lately.
type cpuMeter struct {
	mu    sync.Mutex // a leaf; no loop takes it
	at    time.Time
	used  time.Duration
	share float64
}

// cpuPeriod is the least time that a share is measured over, however often it is asked for.
const cpuPeriod = time.Second

func (m *cpuMeter) read(now time.Time, used time.Duration) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if passed := now.Sub(m.at); passed >= cpuPeriod {
		if !m.at.IsZero() {
			m.share = min((used-m.used).Seconds()/passed.Seconds()/float64(runtime.NumCPU()), 1)
		}
		m.at, m.used = now, used
	}
	return m.share
}

// vitals fills in how the process is.
func (p *process) vitals(f *api.Figures) {
	s := p.engine.Stats()
	for _, p := range s.Ports[1:] {
		f.Connections += int(p.Conns)
	}
	f.QueuedBytes, f.LoopLag = s.Pending, s.Lag.Seconds()
	f.Goroutines = runtime.NumGoroutine()
	u := readUsage()
	f.CPU = p.cpu.read(time.Now(), u.cpu)
	f.Memory, f.Files, f.FilesLimit = u.memory, u.files, u.filesLimit
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 {
		f.MemoryLimit = uint64(limit)
	}
}

// compatible is the last release of KAAZING Gateway whose configurations and clients are served.
const compatible = "5.6"

// measure is for a [metrics.Source].
func (p *process) measure(e metrics.Emitter) {
	e.Value(metrics.BuildInfo, 1, p.version, build.This().Commit, runtime.Version(), compatible)
	e.Value(metrics.StartTime, float64(p.began.UnixMilli())/1000)
	e.Value(metrics.ReloadTime, float64(p.loaded.UnixMilli())/1000)
	e.Value(metrics.ConfigHash, 1, p.cfg.Hash())
	e.Value(metrics.UpgradeGeneration, float64(p.reloads))
}
