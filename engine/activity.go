//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "sync/atomic"

// An activity tells the memory watcher whether the loops have had any traffic. Safe for any goroutine.
type activity struct{ state atomic.Uint32 }

const (
	trafficSeen    = iota // since the last call of isIdle
	trafficUnseen         // none since then
	trafficAwaited        // none for a whole period; the watcher samples slowly until there is some
)

// noteTraffic is called in each turn that reads or writes. It writes to shared memory at most once a sample.
func (e *Engine) noteTraffic() {
	if a := &e.activity; a.state.Load() != trafficSeen && a.state.Swap(trafficSeen) == trafficAwaited {
		e.limits.watcher.wake()
	}
}

// isIdle reports that there was no traffic since its last call. The next traffic then wakes the watcher.
func (a *activity) isIdle() bool {
	return !a.state.CompareAndSwap(trafficSeen, trafficUnseen) &&
		(a.state.CompareAndSwap(trafficUnseen, trafficAwaited) || a.state.Load() == trafficAwaited)
}
