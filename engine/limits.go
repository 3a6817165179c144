//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"cmp"
	"math"
	"sync/atomic"
)

// limits are the bounds that change while the engine runs. Loops only read them.
type limits struct {
	// By configuration or open files; compared with held.
	conns   atomic.Int64 // see Options.MaxConns
	spare   atomic.Int64 // see Options.Spare
	sockets atomic.Int64 // what the open-file limit allows, whatever is configured
	byFiles atomic.Bool  // no number is configured, so conns without a socket do not count
	exempt  atomic.Int64 // see Loop.Exempt

	// By memory; see memoryWatcher.
	stay       atomic.Int64 // of Engine.live: above it the engine is full
	accept     atomic.Int64 // of Engine.live: from there on clients are refused at once
	resample   atomic.Int64 // of Engine.live: from there on the last sample is too old
	handshakes atomic.Int64 // TLS handshakes at a time
	keys       atomic.Int64 // TLS conns of one loop that may have their keys derived
	pending    atomic.Int64 // queued bytes of all conns, at most Options.MaxPending

	reached chan struct{} // see Engine.AtLimit
	watcher memoryWatcher
}

// startLimits sets the limits and starts the memory watcher.
func (e *Engine) startLimits() {
	e.limits.reached = make(chan struct{}, 1)
	for _, limit := range []*atomic.Int64{&e.limits.stay, &e.limits.accept, &e.limits.resample, &e.limits.handshakes} {
		limit.Store(math.MaxInt64)
	}
	e.SetMaxConns(e.opts.MaxConns)
	e.limits.watcher.start(e)
}

// SetMaxConns changes Options.MaxConns; 0 means the default. It closes nothing: an engine that
// holds more is full until enough conns have ended. It may also be called on a loop.
func (e *Engine) SetMaxConns(n int) {
	files, _ := fileLimits()
	sockets := int64(min(files/10*8, math.MaxInt32))
	conns := cmp.Or(int64(max(n, 0)), sockets)
	e.limits.sockets.Store(sockets)
	e.limits.byFiles.Store(n <= 0)
	e.limits.conns.Store(conns)
	e.limits.spare.Store(max(cmp.Or(int64(e.opts.Spare), conns/16, 1), 0))
	e.checkLimits()
}

// MaxConns is the limit that follows from Options.MaxConns or [Engine.SetMaxConns]. Memory may
// admit fewer.
func (e *Engine) MaxConns() int { return int(e.limits.conns.Load()) }
