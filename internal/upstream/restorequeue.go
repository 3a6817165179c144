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

// KeepDeadline returns the end of the lease's wait for a snapshot, or zero if it has not waited.
func (l *Lease) KeepDeadline() time.Time {
	if l.retry == nil || l.retry.deadline.IsZero() {
		return time.Time{}
	}
	return KeepWaitStart(l.retry.deadline)
}

// RestoreDeadline sets the deadline that [Lease.KeepDeadline] has saved. The queue is ordered by deadline, so this also
// restores the client's position.
func (l *Lease) RestoreDeadline(kept time.Time) {
	if !kept.IsZero() {
		l.retryState().deadline = RestoreWaitStart(kept)
	}
}
