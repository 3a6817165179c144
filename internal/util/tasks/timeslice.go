package tasks

import (
	"runtime"
	"time"
)

// This file lets long background work share a processor with the event loops.
//
// Go's scheduler preempts a goroutine only after 10 ms, and while one is runnable it polls the network no more often.
// So with all processors busy, work such as a large scrape delays every client by that much, again and again.
// runtime.Gosched does not help, because the scheduler takes the goroutine back before it polls. A short sleep does.

const (
	minSlice, maxSlice = time.Millisecond, 10 * time.Millisecond // bounds of the work time between two pauses

	// pause is how long the work sleeps between two slices. It is longer than the shortest slice, so that the garbage
	// collector's background sweep, which also delays network polling, finishes soon.
	pause = 2 * time.Millisecond

	stepsPerCheck = 64 // steps between two reads of the clock
)

// A Slicer divides the work of one goroutine into slices. The zero value is ready, and a nil Slicer never pauses.
type Slicer struct {
	steps int
	ends  time.Time // when the current slice ends
}

// Step is called between small pieces of work, of a few microseconds each. It pauses if the current slice is over.
//
// Saturated loops can make a pause last far longer than was asked for. The next slice then grows, so that the work
// still ends.
func (s *Slicer) Step() {
	if s == nil {
		return
	}
	if s.steps++; s.steps%stepsPerCheck != 0 {
		return
	}
	switch now := time.Now(); {
	case s.ends.IsZero():
		s.ends = now.Add(minSlice)
	case !now.Before(s.ends):
		runtime.Gosched() // lets a collection take its share now, instead of using up the pause
		time.Sleep(pause)
		paused := time.Since(now)
		s.ends = now.Add(paused + min(max(paused/4, minSlice), maxSlice))
	}
}
