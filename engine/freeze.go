//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"sync"
	"sync/atomic"
)

// freezeRounds bounds how often the loops are asked whether something is left to do.
const freezeRounds = 100

// Freeze stops all loops between two turns, when all that was posted has run, and has each run
// the steps on its goroutine: all do one before any does the next. Nothing happens on any until thaw is called: the kernel keeps what
// arrives. It reports false when the engine has stopped.
func (e *Engine) Freeze(steps ...func(*Loop)) (thaw func(), ok bool) {
	orders := make([]chan func(), 0, len(e.loop))
	thaw = func() {
		for _, c := range orders {
			close(c)
		}
	}
	for _, l := range e.loop {
		c := make(chan func())
		if !l.Post(func() { l.obey(c) }) {
			thaw()
			return nil, false
		}
		orders = append(orders, c)
	}
	all := func(fn func(*Loop)) {
		var done sync.WaitGroup
		for i, l := range e.loop {
			done.Add(1)
			orders[i] <- func() { defer done.Done(); fn(l) }
		}
		done.Wait()
	}
	for range freezeRounds {
		var ran atomic.Int64
		all(func(l *Loop) { ran.Add(int64(l.catchUp())) })
		if ran.Load() == 0 {
			break
		}
	}
	for _, step := range steps {
		all(step)
	}
	return thaw, true
}

// obey is the task in which a loop stands still. It reads from nobody meanwhile: a peer that
// never stops sending would find it something to do for ever.
func (l *Loop) obey(orders <-chan func()) {
	l.still = true
	for fn := range orders {
		fn()
	}
	l.still = false
	for _, c := range l.unread {
		l.readLater(c)
	}
	l.unread = nil
}

// catchUp runs what was posted, from within a task, and returns how much that was.
func (l *Loop) catchUp() (n int) {
	n = len(l.running) - l.ran
	for l.ran < len(l.running) {
		l.runTasks()
	}
	l.mu.Lock()
	l.running, l.tasks, l.ran = l.tasks, nil, 0
	l.mu.Unlock()
	n += len(l.running)
	for l.ran < len(l.running) {
		l.runTasks()
	}
	l.settleAll()
	return n
}
