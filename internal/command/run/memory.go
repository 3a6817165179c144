package run

import (
	"log/slog"
	"runtime/debug"

	"github.com/kzfast/kzfast/internal/util/memory"
)

// limitMemory sets the Go runtime's memory limit to four fifths of the machine's or control group's limit, unless
// GOMEMLIMIT is set. Near the limit, the collector then works harder instead of the kernel killing the process. The
// engine derives its own bounds from this limit.
func limitMemory(log *slog.Logger) {
	meter, err := memory.NewMeter()
	if err != nil {
		log.Warn("memory limit of the control group not known", "err", err)
	}
	limit := meter.RuntimeLimit()
	debug.SetMemoryLimit(limit)
	log.Info("memory limit set", "bytes", limit)
}
