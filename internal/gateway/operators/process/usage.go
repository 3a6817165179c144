package process

import (
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A usage holds the process's use of system resources.
type usage struct {
	cpu        time.Duration // cpu is the CPU time since the start.
	memory     uint64        // memory is the resident set size in bytes.
	filesLimit int
}

// readUsage reads the usage from the kernel. Values that the system does not provide stay 0.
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

// A fileCounter counts the open file descriptors of the process. If the kernel does not report the count, it has to
// list them, which is slow. With many sockets, it therefore estimates the count from the last listing.
type fileCounter struct {
	others atomic.Int64 // others counts the files that were not the engine's sockets at the last listing.
}

// maxListedSockets is the number of sockets above which open files are estimated instead of listed. Listing this many
// takes about a millisecond.
const maxListedSockets = 1024

func (c *fileCounter) count(sockets int) int {
	if n, ok := openFiles(); ok {
		return n
	}
	return c.estimate(sockets, CountOpenFiles)
}

func (c *fileCounter) estimate(sockets int, list func() int) int {
	if sockets <= maxListedSockets {
		c.others.Store(int64(max(list()-sockets, 0)))
	}
	return sockets + int(c.others.Load())
}

// CountOpenFiles counts the descriptors of the process by listing them, and returns 0 if it cannot. It reads only their
// names: on macOS, os.ReadDir also calls lstat, and stops at the first kqueue.
func CountOpenFiles() int {
	dir, err := os.Open(filesDirectory)
	if err != nil {
		return 0
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(0)
	return len(names)
}

// A cpuMeter measures the recent CPU utilization of the process, as a fraction of the cores that it may use.
type cpuMeter struct {
	mu    sync.Mutex // No other lock is taken under mu, and no event loop takes it.
	at    time.Time
	used  time.Duration
	share float64
}

// cpuPeriod is the shortest interval over which CPU use is averaged.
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
