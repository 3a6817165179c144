package gateway

import (
	"context"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/build"
	"github.com/kzfast/kzfast/internal/reload/takeover"
)

// A process is what runs this member.
type process struct {
	version string
	cfg     *conf.Config
	engine  *engine.Engine
	loops   int
	began   time.Time // before all reloads
	loaded  time.Time // when this one did
	reloads int       // so far
	cpu     cpuMeter
	files   fileCounter
}

// about describes it to operators.
func (p *process) about() *api.Process {
	host, _ := os.Hostname()
	program, _ := os.Executable()
	return &api.Process{
		Host: host, PID: os.Getpid(), Go: runtime.Version(), System: runtime.GOOS + "/" + runtime.GOARCH, Config: p.cfg.File,
		ConfigHash: p.cfg.Hash(), Program: program, Time: time.Now(),
	}
}

// runningProgram describes the executable of this process, or is nil if that is not known.
var runningProgram = func() os.FileInfo {
	info, err := os.Stat("/proc/self/exe")
	if err != nil {
		path, _ := os.Executable()
		info, _ = os.Stat(path)
	}
	return info
}()

// Program returns the path of the binary that a reload runs. A file that has replaced the running one comes first, since
// 'kzfast upgrade' installs and rolls back that way. Otherwise it is the file to which the path of the start leads now.
func Program() (string, error) {
	path, err := os.Executable()
	if info, err := os.Stat(path); err == nil && !os.SameFile(info, runningProgram) {
		return path, nil
	}
	if start := takeover.StartPath(); start != "" {
		if target, err := filepath.EvalSymlinks(start); err == nil {
			return target, nil
		}
	}
	return path, err
}

// ProgramChanged reports whether [Program] is no longer the executable that runs.
func ProgramChanged() bool {
	path, _ := Program()
	next, err := os.Stat(path)
	return runningProgram != nil && (err != nil || !os.SameFile(next, runningProgram))
}

// A usage is what the process has of the machine.
type usage struct {
	cpu        time.Duration // used since the start
	memory     uint64        // resident bytes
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
	u.memory = residentMemory()
	return u
}

// A fileCounter counts the open files of the process. Where the kernel does not keep their number, it
// lists them only while they are few.
type fileCounter struct {
	others atomic.Int64 // files that were not the engine's sockets, at the last listing
}

// maxListedSockets bounds a listing of the open files to about a millisecond.
const maxListedSockets = 1024

func (c *fileCounter) count(sockets int) int {
	if n, ok := openFiles(); ok {
		return n
	}
	return c.estimate(sockets, listFiles)
}

func (c *fileCounter) estimate(sockets int, list func() int) int {
	if sockets <= maxListedSockets {
		c.others.Store(int64(max(list()-sockets, 0)))
	}
	return sockets + int(c.others.Load())
}

// listFiles returns 0 when the files cannot be listed. It reads only their names: on macOS, os.ReadDir also calls lstat,
// and stops at the first kqueue.
func listFiles() int {
	dir, err := os.Open(filesDirectory)
	if err != nil {
		return 0
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(0)
	return len(names)
}

// A cpuMeter tells the share of its usable cores that the process has used lately.
type cpuMeter struct {
	mu    sync.Mutex // a leaf; no loop takes it
	at    time.Time
	used  time.Duration
	share float64
}

// cpuPeriod is the least time that a share is measured over, however often it is asked for.
const cpuPeriod = time.Second

func (m *cpuMeter) read(now time.Time, used time.Duration, cores func() float64) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if passed := now.Sub(m.at); passed >= cpuPeriod {
		if !m.at.IsZero() {
			m.share = min((used-m.used).Seconds()/passed.Seconds()/cores(), 1)
		}
		m.at, m.used = now, used
	}
	return m.share
}

// connections counts those of clients and to backends.
func (p *process) connections() (n int) {
	for _, port := range p.engine.Stats().Ports {
		n += int(port.Conns)
	}
	return n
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
	f.CPU = p.cpu.read(time.Now(), u.cpu, usableCores)
	f.Memory, f.Files, f.FilesLimit = u.memory, p.files.count(p.engine.Sockets()), u.filesLimit
	if limit := p.engine.RuntimeLimit(); limit != math.MaxInt64 {
		f.MemoryLimit = uint64(limit)
	}
}

// troubles raises an alarm shortly before memory makes the member full, and while it does.
func (p *process) troubles(time.Time) []api.Trouble {
	m := p.engine.Memory()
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

// checkRing says whether io_uring is in use. Its absence is no fault.
func (p *process) checkRing(context.Context) []api.Finding {
	if p.engine.Stats().Rings > 0 {
		return nil
	}
	return []api.Finding{{Text: "io_uring is not in use, which costs a few percent of CPU time under load; the system, a seccomp filter or KZFAST_SENDS rules it out"}}
}

// compatible is the last release of KAAZING Gateway whose configurations and clients are served.
const compatible = "5.6"

// measure is for a [metrics.Source].
func (p *process) measure(e metrics.Emitter) {
	e.Value(metrics.BuildInfo, 1, p.version, build.This().Commit, runtime.Version(), compatible)
	e.Value(metrics.RingLoops, float64(p.engine.Stats().Rings))
	e.Value(metrics.StartTime, float64(p.began.UnixMilli())/1000)
	e.Value(metrics.ReloadTime, float64(p.loaded.UnixMilli())/1000)
	e.Value(metrics.ConfigHash, 1, p.cfg.Hash())
	e.Value(metrics.UpgradeGeneration, float64(p.reloads))
}
