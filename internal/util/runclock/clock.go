// Package runclock has the clock of all timeouts. It stands still while the process does not run, for example after SIGSTOP,
// in a frozen container or during a live migration, since a peer cannot be blamed for an answer that nobody has read.
//
// There is one rule: the time between two readings counts for at most [MaxGap], and the rest of it is a pause. [Watch] reads
// the clock more often than that. A busy process therefore loses no time, and one that rarely runs still reaches every deadline.
//
// A time of this clock lags behind [time.Now] by all pauses so far, so it may be compared only with another of its kind. It is
// not for dates, for the expiry of credentials, or for a deadline that another process knows.
//
//	deadline := runclock.Now().Add(timeout)
//	...
//	if runclock.Until(deadline) <= 0 {
//
// Everything here is safe for any goroutine.
package runclock

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/coalesce"
)

const (
	// MaxGap is the most that one pause counts for.
	MaxGap = 750 * time.Millisecond

	watchPeriod = 500 * time.Millisecond
	// recordPeriod is how often a reading is recorded at most, so that the others only load shared memory.
	recordPeriod = 100 * time.Millisecond
)

// A reading is a moment at which the process ran.
type reading struct {
	at     time.Time
	paused time.Duration // the sum of all pauses before it
}

// latest is nil until Watch is called.
var latest atomic.Pointer[reading]

// Watch has the clock skip pauses, and reads it until ctx ends. Without Watch, the clock equals [time.Now]. A process calls it
// once, and ends ctx only when it exits, because any idle time looks like a pause from then on.
func Watch(ctx context.Context) {
	latest.CompareAndSwap(nil, &reading{at: time.Now()})
	for {
		select {
		case <-coalesce.After(watchPeriod):
			read()
		case <-ctx.Done():
			return
		}
	}
}

// read returns a reading and the time since, which has no pause. It notices a pause itself, so the clock is right for whichever
// goroutine runs first after one.
func read() (reading, time.Duration) {
	for {
		last := latest.Load() // before the time, or a pause between the two would be deducted from an earlier time
		if last == nil {
			return reading{at: time.Now()}, 0
		}
		gap := time.Since(last.at)
		if gap < recordPeriod {
			return *last, gap
		}
		next := &reading{last.at.Add(gap), last.paused + max(gap-MaxGap, 0)}
		if latest.CompareAndSwap(last, next) {
			return *next, 0
		}
	}
}

// Paused returns how long the clock has stood still in all.
func Paused() time.Duration {
	r, _ := read()
	return r.paused
}

// Now returns the time of the clock.
func Now() time.Time {
	r, since := read()
	return r.at.Add(since - r.paused)
}

// Since returns how long the process has run since t, a time of this clock.
func Since(t time.Time) time.Duration { return Now().Sub(t) }

// Until returns how long the process has to run until t, a time of this clock.
func Until(t time.Time) time.Duration { return t.Sub(Now()) }

// FromReal converts a deadline that derives from [time.Now] to this clock. The zero time stays zero.
func FromReal(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return t.Add(-Paused())
}
