//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"cmp"
	"math"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/memory"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// connBytes is what a conn is expected to cost until the next sample shows what it does.
	connBytes = memory.SocketBytes + memory.ClientBytes
	// minSpare conns are accepted however little memory is free, so that clients are still sent elsewhere.
	minSpare = 32
	// minHandshakes may run at once however little memory is free.
	minHandshakes = 8

	samplePeriod      = time.Second
	tightSamplePeriod = 100 * time.Millisecond // with less than two reserves free, unless there is no traffic
	sampleGap         = 10 * time.Millisecond  // at least, however many conns arrive

	// A forced collection takes a twentieth of the time at most. Unless conns come or go, one is
	// forced only in a full engine, once in idleCollectPeriod.
	collectShare      = 20
	idleCollectPeriod = 30 * time.Second
)

// MemoryState is the last sample of the memory limit that is closest to being reached.
type MemoryState struct {
	memory.Usage
	// Full reports that memory admits no further conn.
	Full bool
}

// Memory returns the last sample; the zero value when memory cannot be measured.
func (e *Engine) Memory() MemoryState { return *e.limits.watcher.state.Load() }

// RuntimeLimit is the Go runtime's memory limit; math.MaxInt64 for none. The engine lowers the runtime's
// actual limit while the kernel needs the memory for sockets.
func (e *Engine) RuntimeLimit() int64 { return e.limits.watcher.runtimeLimit.Load() }

// A memoryWatcher samples the free memory and turns it into limits. The last fifth of the memory is a
// reserve (see [memory.Usage.Reserve]), which is given up in steps:
//
//	free memory   what happens below it
//	1   reserve   the engine is full: clients are answered, and sent elsewhere
//	3/4           the collector runs before the heap grows
//	1/2           a few conns and TLS handshakes are accepted at a time; further conns are refused
//	1/4           send queues do not grow
//
// Between two samples each new conn counts as connBytes.
type memoryWatcher struct {
	// Set by start, never written again.
	engine *Engine
	read   func(sockets int) (memory.Usage, error)
	wakeup chan struct{}

	state        atomic.Pointer[MemoryState]
	runtimeLimit atomic.Int64

	// Owned by run.
	exhaustedAt    int64 // the number of conns at which the spare memory runs out, or has run out
	sampled        time.Time
	collected      time.Time // the end of the last forced collection
	collectTook    time.Duration
	collectedConns int64
}

// start takes the first sample, so that the limits hold from the first conn on.
func (w *memoryWatcher) start(e *Engine) {
	w.engine, w.read, w.wakeup = e, e.opts.readMemory, make(chan struct{}, 1)
	w.runtimeLimit.Store(debug.SetMemoryLimit(-1))
	w.exhaustedAt = math.MaxInt64
	if w.read == nil {
		meter, _ := memory.NewMeter() // without control groups it still reads the other limits
		w.read = meter.Read
	}
	w.state.Store(new(MemoryState))
	e.limits.pending.Store(e.maxPending(0))
	if err := w.sample(); err != nil {
		e.opts.Logger.Warn("memory usage not known", "component", "engine", "err", err)
	}
	e.helpers.Go(w.run)
}

// wake asks for a sample. Safe for any goroutine.
func (w *memoryWatcher) wake() {
	w.engine.limits.resample.Store(math.MaxInt64)
	tasks.Signal(w.wakeup)
}

func (w *memoryWatcher) run() {
	defer func() { w.setRuntimeLimit(w.runtimeLimit.Load()) }()
	for {
		select {
		case <-w.engine.quit:
			return
		case <-w.nextSample():
		case <-w.wakeup:
			time.Sleep(sampleGap - time.Since(w.sampled))
		}
		if w.shouldCollect() {
			w.collect()
		}
		_ = w.sample() // it fails when the process is out of files; the last limits stay
		w.sampled = time.Now()
	}
}

func (w *memoryWatcher) nextSample() <-chan time.Time {
	if w.isTight() && !w.engine.activity.isIdle() {
		return time.After(tightSamplePeriod)
	}
	return tasks.AfterAligned(samplePeriod)
}

func (w *memoryWatcher) isTight() bool {
	s := w.state.Load()
	return s.Free() < 2*s.Reserve()
}

// sample reads the free memory and sets the limits.
func (w *memoryWatcher) sample() error {
	e := w.engine
	conns, pending := e.live.Load(), e.pending.Load()
	u, err := w.read(e.Sockets())
	if err != nil {
		return err
	}
	w.followBudget(u.Budget)
	free, reserve, wasFull := u.Free(), u.Reserve(), w.state.Load().Full
	room := free - reserve
	if wasFull { // so that the state does not change with every collection
		room -= reserve / 8
	}
	full := room < connBytes
	spare := (free - reserve/2) / connBytes
	step := room / connBytes
	if full {
		step = spare
	}
	e.limits.stay.Store(conns + room/connBytes)
	if spare > 0 {
		w.exhaustedAt = conns + spare
	} else {
		w.exhaustedAt = min(w.exhaustedAt, conns)
	}
	e.limits.accept.Store(max(conns+spare, min(w.exhaustedAt, conns)+minSpare))
	e.limits.resample.Store(conns + max(step/4, 1))
	e.limits.handshakes.Store(max((free-reserve/2)/2/memory.HandshakeBytes, minHandshakes))
	e.limits.keys.Store(room / 4 / keyBytes / int64(e.opts.Loops))
	e.limits.pending.Store(min(e.maxPending(u.Budget), max(pending+(free-reserve/4)/2, reserve/8)))
	w.fitRuntime(u)
	w.state.Store(&MemoryState{u, full})
	e.checkLimits()
	switch {
	case full && !wasFull:
		e.opts.Logger.Warn("memory is full", "component", "engine", "memory", u.String(), "connections", conns,
			"remedy", "raise the memory limit, or add a member")
	case wasFull && !full:
		e.opts.Logger.Info("memory is available again", "component", "engine", "memory", u.String(), "connections", conns)
	}
	return nil
}

// followBudget moves the runtime's limit with a changed memory limit, if that is where it has come from.
func (w *memoryWatcher) followBudget(budget int64) {
	before := w.state.Load().Budget
	if before != 0 && budget != before {
		w.runtimeLimit.CompareAndSwap(before, budget)
		w.engine.opts.Logger.Info("memory limit changed", "component", "engine", "bytes", budget, "before", before)
	}
}

// maxPending returns Options.MaxPending, or its default for a memory budget, which is 0 if unknown.
func (e *Engine) maxPending(budget int64) int64 {
	return cmp.Or(e.opts.MaxPending, min(e.RuntimeLimit(), cmp.Or(budget, math.MaxInt64))/4)
}

// fitRuntime keeps garbage out of the memory that sockets have taken. It leaves the heap some room in
// any case, or the collector would never pause.
func (w *memoryWatcher) fitRuntime(u memory.Usage) {
	limit := w.runtimeLimit.Load()
	if u.Source != memory.GoRuntime {
		heap := memory.ReadRuntime()
		limit = min(limit, max(heap.Held+u.Free()-u.Reserve()*3/4, heap.Needed+heap.Needed/8+u.Reserve()/4))
	}
	w.setRuntimeLimit(limit)
}

// setRuntimeLimit leaves a process alone that has set no limit. Setting one stops the world, so
// small changes are skipped.
func (w *memoryWatcher) setRuntimeLimit(limit int64) {
	usual := w.runtimeLimit.Load()
	if usual == math.MaxInt64 {
		return
	}
	now := debug.SetMemoryLimit(-1)
	if change := max(limit-now, now-limit); change > now/32 || change > 0 && limit == usual {
		debug.SetMemoryLimit(limit)
	}
}

// shouldCollect reports whether the last sample may be wrong about a heap that matters: the runtime
// learns what is in use, and what closed conns have left, only from a collection.
func (w *memoryWatcher) shouldCollect() bool {
	s, since := w.state.Load(), time.Since(w.collected)
	if since < max(samplePeriod, collectShare*w.collectTook) {
		return false
	}
	change := w.engine.live.Load() - w.collectedConns
	changed := max(change, -change) > w.collectedConns/16
	if s.Full {
		return changed || since > idleCollectPeriod
	}
	return changed && s.Source == memory.GoRuntime && w.isTight()
}

func (w *memoryWatcher) collect() {
	began := time.Now()
	w.collectedConns = w.engine.live.Load()
	debug.FreeOSMemory()
	w.collected = time.Now()
	w.collectTook = w.collected.Sub(began)
}
