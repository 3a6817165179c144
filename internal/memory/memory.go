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
	Used   int64 // by all processes that share the limit
	Own    int64 // an estimate of this process's part of Used
}

// Free is the number of bytes left below the limit; it is negative above the limit.
func (u Usage) Free() int64 { return u.Limit - u.Used }

// String describes u to operators.
func (u Usage) String() string {
	return fmt.Sprintf("%d of %d MiB in use (%s)", u.Used>>20, u.Limit>>20, u.Source)
}

// A Meter reads the limits of this process. It holds no open file, and is safe for any goroutine.
type Meter struct {
	goLimit int64 // 0 unless GOMEMLIMIT sets one

	mu     sync.Mutex
	system system
}

// NewMeter finds the limits of this process. An error means that its control groups are unknown;
// the meter is usable nevertheless, and reads the other limits.
func NewMeter() (*Meter, error) {
	m := new(Meter)
	if limit := debug.SetMemoryLimit(-1); os.Getenv("GOMEMLIMIT") != "" && limit != math.MaxInt64 {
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
// as NewMeter found them; 0 when neither is known.
func (m *Meter) Limit() int64 { return m.system.limit }

// RuntimeLimit returns the memory limit for the Go runtime: GOMEMLIMIT, or else four fifths of
// [Meter.Limit]; math.MaxInt64 when there is neither.
func (m *Meter) RuntimeLimit() int64 { return cmp.Or(m.goLimit, m.Limit()/5*4, math.MaxInt64) }

// Share returns an nth of [Meter.RuntimeLimit], as the size of a cache. The runtime's present limit is
// no measure for that, because the engine lowers it under pressure.
func Share(n int64) int64 {
	m, _ := NewMeter()
	return m.RuntimeLimit() / n
}

func tighter(a, b Usage) Usage {
	if b.Free() < a.Free() {
		return b
	}
	return a
}
