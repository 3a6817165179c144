//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"reflect"
	"runtime"
)

// ArmedTimers is for tests that look for leaks. It returns the name of the callback of each [Timer] that waits on a
// loop of e. It blocks until the loops have answered, so no loop may call it.
func ArmedTimers(e *Engine) (callbacks []string) {
	for _, l := range e.loop {
		done := make(chan struct{})
		if l.Post(func() { callbacks = appendCallbacks(appendCallbacks(callbacks, &l.timers), &l.realTimers); close(done) }) {
			<-done
		}
	}
	return callbacks
}

func appendCallbacks(names []string, w *wheel[Timer, *Timer]) []string {
	for i := range w.slots {
		head := &w.slots[i]
		for t := head.timer.next; t != head; t = t.timer.next {
			names = append(names, runtime.FuncForPC(reflect.ValueOf(t.fn).Pointer()).Name())
		}
	}
	return names
}
