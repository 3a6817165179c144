// Package memory reads how much memory the process may use, and how much of that is in use.
//
// A process has up to three kinds of limit: those of its control groups (Linux), the machine's
// memory, and GOMEMLIMIT. A [Meter] reads them all and reports the one that is closest to being
// reached. Usage includes what the kernel holds for sockets, and excludes caches that the kernel
// reclaims when it needs the space.
//
//	meter, err := memory.NewMeter()
//	...
//	usage, err := meter.Read(sockets)
//	if err == nil && usage.Free() < needed { ... }
package memory

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// A Source names where a limit comes from.
type Source string

// The sources of limits, as operators read them.
const (
	ControlGroup Source = "control group"
	Machine      Source = "machine"
	GoRuntime    Source = "GOMEMLIMIT"
)

// A Usage is the state of one limit, in bytes.
type Usage struct {
	Source Source
	Limit  int64
	Used   int64 // total of all processes that share the limit
	Own    int64 // an estimate of this process's part of Used
	Budget int64 // see [Meter.Budget]; it does not depend on Source
}

// Free is the number of bytes left below the limit; it is negative above the limit.
func (u Usage) Free() int64 { return u.Limit - u.Used }

// String describes u to operators.
func (u Usage) String() string {
	return fmt.Sprintf("%d of %d MiB in use (%s)", u.Used>>20, u.Limit>>20, u.Source)
}

// A Meter reads the limits of this process. It holds no open file, and is safe for any goroutine.
type Meter struct {
	goLimit    int64 // 0 unless GOMEMLIMIT sets one
	goLimitOff bool  // GOMEMLIMIT=off

	mu     sync.Mutex
	system system
}

// NewMeter finds the limits of this process. An error means that its control groups are unknown;
// the meter is usable nevertheless, and reads the other limits.
func NewMeter() (*Meter, error) {
	m := new(Meter)
	switch limit := debug.SetMemoryLimit(-1); {
	case os.Getenv("GOMEMLIMIT") == "":
	case limit == math.MaxInt64:
		m.goLimitOff = true
	default:
		m.goLimit = limit
	}
	return m, m.system.find("/proc")
}

// Read returns the limit with the least free memory. sockets is the number of sockets that the
// process has open. Read opens a few small files, so it does not belong on an event loop.
func (m *Meter) Read(sockets int) (Usage, error) {
	heap := ReadRuntime()
	u, err := m.readSystem(heap, sockets)
	if err != nil {
		return Usage{}, err
	}
	if m.goLimit > 0 {
		u = tighter(u, Usage{Source: GoRuntime, Limit: m.goLimit, Used: heap.Needed, Own: heap.Needed})
	}
	u.Budget = m.Budget()
	latestBudget.Store(u.Budget)
	return u, nil
}

// ReadSystem is like [Meter.Read], but only considers the limits at which the kernel kills the
// process, and so not GOMEMLIMIT.
func (m *Meter) ReadSystem(sockets int) (Usage, error) { return m.readSystem(ReadRuntime(), sockets) }

func (m *Meter) readSystem(heap Runtime, sockets int) (Usage, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	own := heap.Held + int64(sockets)*SocketBytes
	u, err := m.system.read(own, int64(sockets))
	if err != nil {
		return Usage{}, fmt.Errorf("memory usage: %w", err)
	}
	u.Own = min(own, u.Used)
	return u, nil
}

// Limit returns the machine's memory or the lowest limit of the control groups, whichever is less,
// as of the latest reading; 0 when neither is known.
func (m *Meter) Limit() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.system.limit
}

// Budget returns the amount of memory from which the sizes of queues and caches are derived: GOMEMLIMIT, or else four
// fifths of [Meter.Limit], or math.MaxInt64 if there is neither.
func (m *Meter) Budget() int64 { return cmp.Or(m.goLimit, m.Limit()/5*4, math.MaxInt64) }

// RuntimeLimit returns the memory limit for the Go runtime: [Meter.Budget], or none with GOMEMLIMIT=off.
func (m *Meter) RuntimeLimit() int64 {
	if m.goLimitOff {
		return math.MaxInt64
	}
	return m.Budget()
}

// latestBudget is the result of the latest [Meter.Read], which the engine calls every second; 0 before the first.
var latestBudget atomic.Int64

// Share returns an nth of the present [Meter.Budget], as the size of a cache. It is cheap enough to call for each
// insertion, so that the cache follows a limit that changes.
func Share(n int64) int64 {
	if latestBudget.Load() == 0 {
		m, _ := NewMeter()
		latestBudget.CompareAndSwap(0, m.Budget())
	}
	return latestBudget.Load() / n
}

func tighter(a, b Usage) Usage {
	if b.Free() < a.Free() {
		return b
	}
	return a
}
