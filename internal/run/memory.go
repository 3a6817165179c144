package run

import (
	"errors"
	"log/slog"
	"math"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// limitMemory tells the Go runtime how much memory it may use, unless GOMEMLIMIT
// has: four fifths of what availableMemory answers. Near the limit the collector works
// harder instead of the kernel ending the process. The engine derives its own bounds
// from this limit.
func limitMemory(log *slog.Logger) {
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		if n := availableMemory(log); n > 0 {
			limit = n / 5 * 4
			debug.SetMemoryLimit(limit)
		}
	}
	log.Info("memory limit set", "bytes", limit)
}

// availableMemory is the machine's memory or the limit of the process's control
// group or one of its parents, whichever is least, in bytes; 0 when nothing is
// known.
func availableMemory(log *slog.Logger) int64 {
	machine, _ := memlimit.FromSystem() // 0 when it is not known
	group, err := memlimit.FromCgroup()
	switch {
	case err == nil && (machine == 0 || group < machine):
		return int64(min(group, math.MaxInt64))
	case err == nil, errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported):
	default:
		log.Warn("memory limit of the control group not known", "err", err)
	}
	return int64(machine)
}
