package upstream

import (
	"time"

	"github.com/kzfast/kzfast/internal/util/runclock"
)

// HoldQueue has all clients of a pool with limits wait until [Pool.ReleaseQueue]. An upgrade restores clients in any order
// and on all loops at once, so a free slot must not be given away before the queue is complete.
func (p *Pool) HoldQueue() {
	p.queue.isHeld.Store(p.o.Maximum > 0 || p.o.Rate > 0)
}

// ReleaseQueue serves the waiting clients in their order.
func (p *Pool) ReleaseQueue() {
	p.queue.isHeld.Store(false)
	p.queue.dispatch()
}

// KeepWaitStart converts the start of a wait, a time of package runclock, to the wall clock for a snapshot. An age would
// not keep the order of the queue, because each client is saved and restored at another moment.
func KeepWaitStart(start time.Time) time.Time {
	now := time.Now()
	return now.Add(start.Sub(runclock.FromReal(now)))
}

// RestoreWaitStart is the inverse of [KeepWaitStart].
func RestoreWaitStart(kept time.Time) time.Time {
	now := time.Now()
	return runclock.FromReal(now).Add(kept.Sub(now))
}
