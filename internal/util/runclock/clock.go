// Package runclock provides the clock for all timeouts. It stops while the process is not running, for example after
// SIGSTOP, in a frozen container or during a live migration, since a peer must not time out over a response that this
// process has not read.
//
// There is one rule: the time between two readings counts for at most [MaxGap], and the rest of it is a pause. [Watch]
// reads the clock more often than that. A busy process therefore loses no time, and one that rarely runs still reaches
// every deadline.
//
// A time from this clock lags behind [time.Now] by all pauses so far, so it may be compared only with other times from
// this clock. It is not for dates, for the expiry of credentials, or for a deadline shared with another process.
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

	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// MaxGap is the most that the clock advances between two readings.
	MaxGap = 750 * time.Millisecond

	watchPeriod = 500 * time.Millisecond
	// recordPeriod is the minimum time between two stored readings, so that most reads do not write shared memory.
	recordPeriod = 100 * time.Millisecond
)

// A reading is a moment at which the process ran.
type reading struct {
	at     time.Time
	paused time.Duration // the sum of all pauses before it
}

// latest is the most recent stored reading. It is nil until Watch is called.
var latest atomic.Pointer[reading]

// Watch enables pause detection, and reads the clock periodically until ctx ends. Without Watch, the clock equals
// [time.Now]. A process calls it once, and ends ctx only when it exits, because any idle time looks like a pause from
// then on.
func Watch(ctx context.Context) {
	latest.CompareAndSwap(nil, &reading{at: time.Now()})
	for {
		select {
		case <-tasks.AfterAligned(watchPeriod):
			read()
		case <-ctx.Done():
			return
		}
	}
}

// read returns the latest reading and the time since then, which includes no pause. It detects a pause itself, so the
// clock is right for whichever goroutine runs first after one.
func read() (reading, time.Duration) {
	for {
		// Load before reading the time, or a pause in between would be deducted from an earlier time.
		last := latest.Load()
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

// Paused returns the total duration of all pauses so far.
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
