package engine

import "time"

const (
	// maxOverwork is by how much the time that a calm loop works may exceed the time that it sleeps. Beyond it, the
	// engine is busy.
	maxOverwork = 10 * time.Millisecond
	// retryOverwork takes its place after a busy spell, so that a loop under steady load spends 1% of its time on
	// measuring.
	retryOverwork = time.Millisecond
)

// An overwork is the time by which a loop has lately worked more than it has slept. It grows while the load is above
// 50%.
type overwork time.Duration

// add accounts for a sleep and the work after it, and reports whether the loop is busy.
func (o *overwork) add(slept, worked time.Duration) (busy bool) {
	sum := max(time.Duration(*o)-slept, 0) + worked
	*o = overwork(sum)
	if sum > maxOverwork {
		*o = overwork(maxOverwork - retryOverwork)
	}
	return sum > maxOverwork
}

func (e *Engine) isBusyAt(uptime time.Duration) bool {
	return uptime < time.Duration(e.busyUntil.Load()) && !e.isStormAt(uptime)
}

func (e *Engine) isStormAt(uptime time.Duration) bool {
	return uptime < time.Duration(e.stormUntil.Load())
}

func (e *Engine) isBusy() bool { return e.isBusyAt(e.uptime()) }
