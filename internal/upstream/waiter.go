package upstream

import (
	"container/list"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A waiter is one client in a [waitQueue].
type waiter struct {
	lease   Lease // the queue's copy of the client's lease, which replaces the original when the wait ends
	err     error
	since   time.Time
	lane    *lane
	element *list.Element // the waiter's entry in its lane; nil once it has left the queue
	notify  func()        // called once, on any goroutine, unless the waiter is canceled first

	chosen     *Endpoint // the endpoint whose count of waiters includes this one, or nil
	notBefore  time.Time // the earliest time at which the client may dial a backend that is recovering from a freeze
	isPromised bool      // another lease is about to free a slot for this client; see Lease.PromiseSlot
}

// deadline returns when the wait times out, on the clock of package runclock.
func (w *waiter) deadline() time.Time {
	if r := w.lease.retry; r.isOnHold || r.holdUntil.After(r.deadline) {
		return r.holdUntil
	}
	return w.lease.retry.deadline
}

// timeoutError returns the error of a waiter whose deadline has passed.
func (w *waiter) timeoutError() error {
	switch a := w.lease.Admission(); {
	case w.lease.retry.isOnHold:
		return w.lease.Err()
	case a.isPaced(), a.isHeldBack():
		return outage.ErrBackedUp
	}
	return outage.ErrNoneFree
}

// timeFrom returns the time from t until the waiter's deadline. t must come from [time.Now], not from package runclock.
func (w *waiter) timeFrom(t time.Time) time.Duration { return w.deadline().Sub(runclock.FromReal(t)) }

// mayDialAt reports whether a throttled client may dial now: its delay is over, and its deadline has not passed.
// Without the second check, a client whose connects are always dropped would retry forever.
func (w *waiter) mayDialAt(now time.Time) bool {
	return !now.Before(w.notBefore) && runclock.Until(w.deadline()) > 0
}

// reportLimit calls ViewOptions.OnLimit if w was queued at a configured limit. It is called when w leaves the queue without
// an endpoint.
func (w *waiter) reportLimit() {
	l := &w.lease
	o, a := &l.pool.o, l.Admission()
	if l.pool.service.OnLimit == nil || o.Maximum == 0 && o.Rate == 0 || a.isPaced() || a.isHeldBack() || !a.IsHeldByLimit() {
		return
	}
	l.pool.service.OnLimit(slices.ContainsFunc(l.pool.Endpoints(), func(e *Endpoint) bool {
		return !e.isDown() && l.isAtMaximum(slots(e.leases.Load()))
	}))
}
