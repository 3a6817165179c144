package run

import (
	"log/slog"
	"runtime/debug"

	"github.com/kzfast/kzfast/internal/memory"
)

// limitMemory tells the Go runtime how much memory it may use, unless GOMEMLIMIT
// has: four fifths of the limit of the machine or the control group. Near the limit the collector works
// harder instead of the kernel ending the process. The engine derives its own bounds
// from this limit.
func limitMemory(log *slog.Logger) {
	meter, err := memory.NewMeter()
	if err != nil {
		log.Warn("memory limit of the control group not known", "err", err)
	}
	limit := meter.RuntimeLimit()
	debug.SetMemoryLimit(limit)
	log.Info("memory limit set", "bytes", limit)
}
