package upstream

import (
	"container/list"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A waitQueue holds the clients of a service for which no endpoint is free or healthy. It is shared by all event loops,
// and has one [lane] for each kind of client. Every event that may free an endpoint calls dispatch, which acquires
// slots for the first waiters. A timer handles deadlines, rate limits and DNS changes.
//
// A server that has recovered must not be overrun by all waiters at once, so only a limited number of them (the window)
// connect at the same time. As in TCP slow start, each success widens the window and a failure resets it.
//
// While clients time out in a long queue, the oldest would disconnect before they are served, so the newest are served
// first (see [pacing.WaitQueue]). As long as no clients time out, the order stays first in, first out, however long the
// queue is.
type waitQueue struct {
	state  *State
	length atomic.Int64
	framed atomic.Int64 // the number of waiters that come from a proxy service rather than an http.proxy
	isHeld atomic.Bool  // no waiter is served, because an upgrade or a reload is still moving clients here

	hasPaced atomic.Bool
	recovery atomic.Pointer[recovery] // non-nil while clients are delayed because a frozen backend has just resumed

	mu         sync.Mutex // guards the fields below
	lanes      [numLanes]lane
	turn       int             // the lane that is served next
	connecting int             // the number of clients that have left the queue and are still dialing
	growth     int             // how many dequeued clients may connect at once in addition to initialWindow
	patience   pacing.Patience // switches to newest-first order while clients give up
	stall      stall
	wastedAt   time.Time // when a backend last replied to a TCP client that had left
	timer      *time.Timer
	timerAt    time.Time // when timer fires
}

// initialWindow is how many queued clients may connect at once at first. Each success raises the limit by one. The
// value is the traditional length of a listen queue (SOMAXCONN).
const initialWindow = 128

// An outcome is the result of a dial by a client that has left the wait queue.
type outcome uint8

const (
	succeeded outcome = iota
	failed
	abandoned
)

// Waiting returns the number of clients in the wait queue.
func (p *Pool) Waiting() int { return int(p.queue.length.Load()) }

// slots returns the number of waiters, packed as [slots].
func (q *waitQueue) slots() int64 { return q.framed.Load()<<framedShift + q.length.Load() }

func (q *waitQueue) count(w *waiter, delta int64) {
	q.length.Add(delta)
	if w.chosen != nil {
		w.chosen.waiters.Add(delta)
	}
	if w.lease.framed {
		q.framed.Add(delta)
	}
}

func (q *waitQueue) enqueue(w *waiter) {
	q.mu.Lock()
	if q.hasNoRoomOnHold(w) {
		q.mu.Unlock()
		w.notify()
		return
	}
	q.laneOf(&w.lease).insert(w)
	q.count(w, 1)
	if q.length.Load() == 1 {
		defer q.state.health.wake() // probes are more frequent while clients wait
	}
	// Try to serve w at once, since a slot may have been freed since Acquire. Skip the attempt if other clients are
	// ahead of w, unless they wait for a particular endpoint or under different limits.
	if w.lease.Admission().isPaced() { // try only w: OnRoom serves the other paced clients
		q.serveAndUnlock(dispatchScope{first: w, isAlone: true})
		return
	}
	if ahead := waiterAt(w.element.Prev()); ahead == nil || ahead.chosen != nil || q.state.active.Load().hasStickyClients() || w.lane.isMixed() {
		q.serveAndUnlock(dispatchScope{first: w})
		return
	}
	q.mu.Unlock()
}

// cancel removes w from the queue, and reports whether it was still waiting. If not, w.notify has been or will be
// called.
func (q *waitQueue) cancel(w *waiter) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := w.element != nil
	if waiting {
		q.remove(w)
		w.reportLimit()
		q.patience.GiveUp(time.Since(w.since))
		if w.lease.Admission().isPaced() {
			q.noteGiveUp(w.since)
		}
	}
	return waiting
}

func (q *waitQueue) remove(w *waiter) {
	w.lane.remove(w)
	q.count(w, -1)
}

// attemptEnded records the outcome of a dequeued client's dial, and lets further waiters dial.
func (q *waitQueue) attemptEnded(o outcome) {
	q.mu.Lock()
	q.connecting--
	if o == abandoned {
		q.patience.GiveUp(pacing.MaxQueueDelay)
	}
	switch {
	case o == failed || q.length.Load() == 0:
		q.growth = 0
	case o == succeeded:
		q.growth++
	}
	q.serveAndUnlock(dispatchScope{})
}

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
