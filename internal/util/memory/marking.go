package memory

import (
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// maxMarkWait bounds the wait for one collection, so that a large heap does not stop admissions.
	maxMarkWait = 50 * time.Millisecond
	// dedicatedFrom is the GOMAXPROCS from which the collector has a processor of its own.
	dedicatedFrom = 4
)

// AwaitCollection lets a running garbage collection finish before a TLS handshake starts.
//
// With few processors, the collector takes its 25% of the CPU in time slices that grow as the cycle gets older, and an
// event loop must wait out a whole slice. Delaying handshakes gives the collector idle time, so it finishes before its
// slices get long. The total work is the same.
func (p *Pacer) AwaitCollection() {
	for p.marking.isWorthWaiting() {
		time.Sleep(time.Millisecond)
	}
}

// A markWatch detects the collector's mark phase, which the runtime does not report. It infers the phase from a GC
// pause since the last cycle ended, and so misses a phase that began before it noticed that end.
type markWatch struct {
	mu             sync.Mutex
	samples        []metrics.Sample
	cycles, pauses uint64    // the runtime's counters when the end of the last cycle was noticed
	since          time.Time // when the current mark phase was noticed; zero for none
	checked        time.Time // when a check last found GOMAXPROCS to be at least dedicatedFrom
}

func (w *markWatch) isWorthWaiting() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if now.Sub(w.checked) < time.Second { // reading metrics takes a global lock
		return false
	}
	if w.samples == nil {
		w.samples = []metrics.Sample{{Name: "/sched/gomaxprocs:threads"}, {Name: "/gc/cycles/total:gc-cycles"}, {Name: "/sched/pauses/total/gc:seconds"}}
	}
	metrics.Read(w.samples)
	if w.samples[0].Value.Uint64() >= dedicatedFrom {
		w.checked = now
		return false
	}
	var pauses uint64
	for _, n := range w.samples[2].Value.Float64Histogram().Counts {
		pauses += n
	}
	return w.observe(w.samples[1].Value.Uint64(), pauses, now)
}

// observe takes the runtime's counters, and reports whether a mark phase younger than maxMarkWait is under way.
func (w *markWatch) observe(cycles, pauses uint64, now time.Time) bool {
	if cycles != w.cycles {
		if !w.since.IsZero() { // count the cycle's second pause, which the runtime reports slightly late
			pauses = max(pauses, w.pauses+2)
		}
		w.cycles, w.pauses, w.since = cycles, pauses, time.Time{}
	}
	if pauses <= w.pauses {
		return false
	}
	if w.since.IsZero() {
		w.since = now
	}
	return now.Sub(w.since) < maxMarkWait
}
