package run

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/util/memory"
)

// gcPercent is how much garbage the collector lets pile up, in per cent of what
// lives. Nothing is allocated per message, so it seldom runs at all; what it
// leaves lying counts against every idle connection.
const gcPercent = 50

// When a process is at rest, and when a collection is worth it.
const (
	restPeriod = 5 * time.Second // longer than an idle connection keeps its keys
	restBytes  = 1 << 20         // allocated in one period at most
	worthBytes = 2 << 20         // allocated since the last time at least, and an eighth of what lives
)

// limitGarbage applies gcPercent before the gateway is built. A large one would otherwise need more memory to start than to run.
func limitGarbage() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
}

// A step of a start is large once it has allocated largeStep bytes. It may then allocate startAllowance more without a collection.
const (
	largeStep      = 8 << 20
	startAllowance = 128 << 20
)

// deferCollection turns the collector off for a large step of a start, unless GOGC is set or memory is short. Most of what
// a step allocates lives until its end, so collections would only mark a growing heap again and again. collect ends the step.
func deferCollection() (collect func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	return memory.Collector.SuspendAfter(largeStep, startAllowance)
}

// tendHeap decides when the collector runs, unless GOGC does. At rest it gives back to
// the system what a burst of connections has left behind: nothing is allocated then, so
// Go alone would keep it for minutes. end stops that.
func tendHeap() (end func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	debug.SetGCPercent(gcPercent)
	done := make(chan struct{})
	var helper sync.WaitGroup
	helper.Go(func() { giveBackAtRest(done) })
	helper.Go(func() { memory.Collector.Run(done, gcPercent) })
	return func() {
		close(done)
		helper.Wait()
	}
}

// giveBackAtRest runs until done is closed.
func giveBackAtRest(done <-chan struct{}) {
	tick := time.NewTicker(restPeriod)
	defer tick.Stop()
	var last, freed uint64
	for {
		select {
		case <-done:
			return
		case <-tick.C:
		}
		allocated, live := heap()
		if allocated-last < restBytes && allocated-freed > max(worthBytes, live/8) {
			debug.FreeOSMemory()
			freed = allocated
		}
		last = allocated
	}
}

// heap returns the bytes allocated since the process began, and those that the last
// collection found in use.
func heap() (allocated, live uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64(), s[1].Value.Uint64()
}
