//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "time"

// A Timer is what [Loop.After] returns. It belongs to its loop.
type Timer struct {
	timer link[Timer]
	due   uint32
	loop  *Loop
	fn    func()
}

func (t *Timer) wheelLink() *link[Timer] { return &t.timer }
func (t *Timer) wheelDue() uint32        { return t.due }

// After calls fn on the loop once d has passed, up to two ticks (200 ms) late and
// never early. Loop only.
func (l *Loop) After(d time.Duration, fn func()) *Timer {
	return l.afterTicks(ticks(max(d, 0)), fn)
}

func (l *Loop) afterTicks(n uint32, fn func()) *Timer {
	t := &Timer{due: l.engine.after(n), loop: l, fn: fn}
	l.timers.arm(t, l.engine.now())
	l.wantTicks()
	return t
}

// Stop keeps t from firing; false means that it already has, or was stopped.
// Loop only.
func (t *Timer) Stop() bool {
	armed := t.timer.next != nil
	t.loop.timers.disarm(t)
	return armed
}

// wantTicks asks the engine's ticker to post ticks to l.
func (l *Loop) wantTicks() {
	if !l.ticking.Load() {
		l.ticking.Store(true)
	}
}

// tick is the posted task of one tick.
func (l *Loop) tick() {
	l.tickSent.Store(false)
	now := l.engine.now()
	l.wheel.advance(now)
	l.timers.advance(now)
	if !l.deferred.firing {
		l.fire()
	}
}

// fire runs one turn's share of the timers that are due, and posts itself for the rest, also after a panic.
func (l *Loop) fire() {
	defer func() {
		if l.deferred.firing = l.wheel.isFiring() || l.timers.isFiring(); l.deferred.firing {
			l.Post(l.fire)
		} else if l.wheel.n == 0 && l.timers.n == 0 {
			l.ticking.Store(false)
		}
	}()
	l.wheel.fire(l.Budget(), func(c *Conn) { c.expired(l) })
	l.timers.fire(l.Budget(), func(t *Timer) { t.fn() })
}

// now returns the present tick.
func (e *Engine) now() uint32 { return e.clock.Load() }

// after returns the tick that is n ticks from now. The ticker's clock would not do: on a
// busy machine it is late, and the timer early.
func (e *Engine) after(n uint32) uint32 { return uint32(e.elapsed()/tick) + n }

// elapsed is the time since New by the engine's clock.
func (e *Engine) elapsed() time.Duration { return time.Since(e.start) + time.Duration(e.ahead.Load()) }

// runTicker is the engine's one ticker. It keeps the clock, and posts to the
// loops whose wheels have entries. Its clock is monotonic: a step of the wall clock
// moves no timer.
func (e *Engine) runTicker() {
	defer close(e.tickerDone)
	t := time.NewTicker(tick)
	defer t.Stop()
	for {
		select {
		case <-e.quit:
			return
		case now := <-t.C:
			e.setClock(now)
		}
		e.postTicks()
	}
}

// Advance turns the engine's clock forward by d, for tests that would wait for a time
// limit: timers that are due by then fire at once.
func (e *Engine) Advance(d time.Duration) {
	e.ahead.Add(int64(d))
	e.setClock(time.Now())
	e.postTicks()
}

func (e *Engine) postTicks() {
	for _, l := range e.loop {
		if l.ticking.Load() && !l.tickSent.Swap(true) {
			l.Post(l.tickTask)
		}
	}
}

func (e *Engine) setClock(now time.Time) {
	e.setter.Lock()
	defer e.setter.Unlock()
	now = now.Add(time.Duration(e.ahead.Load()))
	e.coarse.Store(&now)
	e.clock.Store(uint32(now.Sub(e.start) / tick))
}
