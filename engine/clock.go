//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "time"

// A moment is the time at which a tick was first observed.
type moment struct {
	tick uint32
	time time.Time
}

// Now returns the time, at most one tick (100 ms) old. It reads the wall clock only once a tick.
func (l *Loop) Now() time.Time {
	e := l.engine
	now, m := e.now(), e.coarse.Load()
	for m.tick < now {
		e.coarse.CompareAndSwap(m, &moment{now, time.Now().Add(time.Duration(e.ahead.Load()))})
		m = e.coarse.Load()
	}
	return m.time
}

// now returns the present tick.
func (e *Engine) now() uint32 { return uint32(e.elapsed() / tick) }

// elapsed is the time since New by the engine's clock. That clock is monotonic: a step of the wall clock moves no timer.
func (e *Engine) elapsed() time.Duration { return e.uptime() + time.Duration(e.ahead.Load()) }

// uptime is the real time since New, which [Engine.Advance] does not change.
func (e *Engine) uptime() time.Duration { return time.Since(e.start) }

// Advance turns the engine's clock forward by d, for tests that would wait for a time
// limit: timers that are due by then fire at once.
func (e *Engine) Advance(d time.Duration) {
	e.ahead.Add(int64(d))
	for _, l := range e.loop {
		l.postTick()
	}
}
