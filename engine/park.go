//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "sync"

// Park calls fn while every loop waits between two tasks, so fn may use and change whatever belongs to any loop. It
// must be short, and must not wait for a loop. Unlike [Engine.Freeze], Park leaves posted tasks for later. It reports
// false, without calling fn, if the engine has stopped.
func (e *Engine) Park(fn func()) bool {
	var parked sync.WaitGroup
	resume := make(chan struct{})
	defer close(resume)
	for _, l := range e.loop {
		parked.Add(1)
		if !l.Post(func() { parked.Done(); <-resume }) {
			return false
		}
	}
	parked.Wait()
	fn()
	return true
}
