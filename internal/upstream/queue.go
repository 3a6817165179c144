package upstream

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/overload"
	"github.com/kzfast/kzfast/internal/util/pacing"
)

// A waitQueue holds the clients of a service for which no endpoint is free or healthy, from all event loops, in the order
// of their deadlines. Whatever may free an endpoint calls dispatch, which acquires slots for the first waiters. A timer
// covers the rest: deadlines, rate limits and DNS changes.
//
// A server that returns must not be overrun by all waiters at once, so only a window of them is connecting at any time.
// As in TCP, each success widens the window and a failure resets it.
//
// While clients give up in a long queue, the oldest would leave before they are connected, so the newest are
// served first (see package overload). As long as clients are patient, the order stays fair however long the queue is.
type waitQueue struct {
	state  *State
	length atomic.Int64
	framed atomic.Int64 // of these, with Request.Framed

	hasPaced     atomic.Bool
	rejectsPaced atomic.Bool // see Pool.RejectPaced

	mu         sync.Mutex // guards what follows
	waiters    list.List  // of *waiter
	connecting int        // dequeued clients whose attempts have not ended
	growth     int        // of the window beyond initialWindow
	gaveUp     time.Time  // when a client last left after a long wait, or while it was connecting
	timer      *time.Timer
	due        time.Time // of timer
}

const (
	initialWindow = 128
	// overloadTime is how long the newest are served first after a client has given up.
	overloadTime = time.Second
)

// A waiter is one client in the queue.
type waiter struct {
	lease   Lease // a copy on which the queue acquires; it goes back to the client with err
	err     error
	since   time.Time
	element *list.Element // nil once it has left the queue
	notify  func()        // called once, on any goroutine, unless the waiter is canceled first

	isPromised bool // see Lease.PromiseSlot
}

func (w *waiter) deadline() time.Time { return w.lease.retry.deadline }

// An outcome is how the connection attempt of a dequeued client has ended.
type outcome uint8

const (
	succeeded outcome = iota
	failed
	abandoned
)

// forever is the wait of a client whose timeout is switched off.
const forever = 100 * 365 * 24 * time.Hour

// Wait joins the wait queue after Acquire has returned [ErrBusy]. Later, done gets what Acquire would have returned, or
// [outage.ErrNoneFree] or [outage.ErrBackedUp] at the deadline; the zero deadline never comes. post must run a function on the lease's event
// loop, and report false if that has ended. After a Release, done is not called.
func (l *Lease) Wait(deadline time.Time, post func(func()) bool, done func(error)) {
	w := l.newWaiter(deadline)
	deliver := func() {
		if l.retry == nil || l.retry.waiter != w {
			w.lease.Release()
			return
		}
		*l = w.lease
		done(w.err)
	}
	w.notify = func() {
		if !post(deliver) {
			w.lease.Release()
		}
	}
	l.retry.waiter = w
	l.pool.queue.enqueue(w)
}

// AcquireContext is Acquire for a goroutine that may block: it waits until the deadline or the end of ctx.
func (l *Lease) AcquireContext(ctx context.Context, deadline time.Time) error {
	err := l.Acquire()
	if !errors.Is(err, ErrBusy) {
		return err
	}
	w, ready := l.newWaiter(deadline), make(chan struct{})
	w.notify = func() { close(ready) }
	l.pool.queue.enqueue(w)
	select {
	case <-ready:
	case <-ctx.Done():
		if l.pool.queue.cancel(w) {
			return ctx.Err()
		}
		<-ready
	}
	*l = w.lease
	return w.err
}

func (l *Lease) newWaiter(deadline time.Time) *waiter {
	l.Release()
	r := l.retryState()
	if deadline.IsZero() {
		deadline = time.Now().Add(forever)
	}
	if r.deadline.IsZero() {
		r.deadline = deadline
	}
	w := &waiter{lease: *l, since: cmp.Or(r.pacedSince, time.Now())}
	w.lease.retry = &retryState{skipped: SetOf(r.skipped.list), received: slices.Clone(r.received), relayFailures: r.relayFailures, err: r.err, deadline: r.deadline}
	w.lease.retry.pacedSince, w.lease.retry.bound, w.lease.retry.repeats = r.pacedSince, r.bound, r.repeats
	return w
}

// IsWaiting reports whether the lease has joined the wait queue, and has not been told the result.
func (l *Lease) IsWaiting() bool { return l.retry != nil && l.retry.waiter != nil }

// Waiting returns the number of clients in the wait queue.
func (p *Pool) Waiting() int { return int(p.queue.length.Load()) }

// insert adds w at the place for its deadline. Held lock: mu.
func (q *waitQueue) insert(w *waiter) {
	isLater := func(e *list.Element) bool { return e.Value.(*waiter).deadline().After(w.deadline()) }
	// A new client belongs at the back, and one whose connection was dropped near the front.
	for front, back := q.waiters.Front(), q.waiters.Back(); w.element == nil; {
		switch {
		case back == nil:
			w.element = q.waiters.PushFront(w)
		case !isLater(back):
			w.element = q.waiters.InsertAfter(w, back)
		case isLater(front):
			w.element = q.waiters.InsertBefore(w, front)
		default:
			front, back = front.Next(), back.Prev()
		}
	}
	q.count(w, 1)
}

func (q *waitQueue) count(w *waiter, delta int64) {
	q.length.Add(delta)
	if w.lease.framed {
		q.framed.Add(delta)
	}
}

func (q *waitQueue) enqueue(w *waiter) {
	q.mu.Lock()
	if q.rejects(w) {
		q.mu.Unlock()
		w.notify()
		return
	}
	q.insert(w)
	if q.waiters.Len() == 1 {
		defer q.state.health.wake() // probes are more frequent while clients wait
	}
	// A slot may have been freed since Acquire, while the queue was empty. Only sticky clients, and those of
	// another kind, can overtake others.
	if w.lease.isPaced() { // the window of an endpoint tells when those before it can go on
		q.serveAndUnlock(serving{first: w.element, isAlone: true})
		return
	}
	if w.element.Prev() == nil || q.state.active.Load().o.Policy == Hash || q.isMixed() {
		q.serveAndUnlock(serving{first: w.element})
		return
	}
	q.mu.Unlock()
}

// cancel removes w and reports whether it was still waiting. If not, its notify is called.
func (q *waitQueue) cancel(w *waiter) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := w.element != nil
	if waiting {
		q.remove(w)
		if time.Since(w.since) >= overload.MaxDelay {
			q.gaveUp = time.Now()
		}
	}
	return waiting
}

func (q *waitQueue) remove(w *waiter) {
	q.waiters.Remove(w.element)
	w.element = nil
	q.count(w, -1)
}

// isOverloaded reports whether the queue is long and clients are giving up. Held lock: mu.
func (q *waitQueue) isOverloaded() bool {
	oldest := q.waiters.Front()
	return oldest != nil && time.Since(q.gaveUp) < overloadTime && time.Since(oldest.Value.(*waiter).since) >= overload.MaxDelay
}

// attemptEnded makes room in the window.
func (q *waitQueue) attemptEnded(o outcome) {
	q.mu.Lock()
	q.connecting--
	if o == abandoned {
		q.gaveUp = time.Now()
	}
	switch {
	case o == failed || q.waiters.Len() == 0:
		q.growth = 0
	case o == succeeded:
		q.growth++
	}
	q.serveAndUnlock(serving{first: q.waiters.Front()})
}

// dispatch serves the waiters that can be served. With an empty queue it costs one atomic load.
func (q *waitQueue) dispatch() {
	if q.length.Load() > 0 {
		q.mu.Lock()
		q.serveAndUnlock(serving{first: q.waiters.Front()})
	}
}

// A serving says which waiters may have become able to go on.
type serving struct {
	first   *list.Element
	isAlone bool          // only that one
	room    *pacing.Pacer // only those that can use this window, until it is full; may be nil
}

// serveAndUnlock ends the wait of those from s.first on that get an endpoint or a final error, and of all whose deadline
// has passed. An overloaded queue is served from its end instead.
func (q *waitQueue) serveAndUnlock(s serving) {
	var served []*waiter
	next := (*list.Element).Next
	if s.isAlone {
		next = func(*list.Element) *list.Element { return nil }
	} else if q.isOverloaded() {
		s.first, next = q.waiters.Back(), (*list.Element).Prev
	}
	for e := s.first; e != nil && q.connecting < initialWindow+q.growth; {
		w := e.Value.(*waiter)
		e = next(e)
		if awaits := w.lease.retry.awaits; s.room != nil && awaits != nil && awaits != s.room {
			continue
		}
		if s.room != nil && s.room.IsFull() {
			break
		}
		if w.lease.isPaced() && !time.Now().Before(w.deadline()) { // or one that is dropped each time would never end
			continue
		}
		w.lease.followReload()
		w.lease.retry.awaits = nil
		w.err = w.lease.takeSlot()
		if errors.Is(w.err, ErrBusy) {
			if q.mayServeOthers(w) || q.mayServeOtherKind(w) {
				continue
			}
			break
		}
		if w.err == nil && w.lease.retry.place == nil { // else the endpoint's window limits it, which needs no response to go on
			w.lease.dequeued = true
			q.connecting++
		}
		q.remove(w)
		served = append(served, w)
	}
	for e := q.waiters.Front(); e != nil && !time.Now().Before(e.Value.(*waiter).deadline()); e = q.waiters.Front() {
		w := e.Value.(*waiter)
		if w.err = outage.ErrNoneFree; w.lease.isPaced() {
			w.err = outage.ErrBackedUp
		}
		w.lease.retry.err = w.err
		q.remove(w)
		served = append(served, w)
	}
	q.armTimer()
	q.mu.Unlock()
	for _, w := range served {
		w.notify()
	}
}

// mayServeOthers reports whether a waiter behind blocked may get an endpoint that blocked cannot use.
func (q *waitQueue) mayServeOthers(blocked *waiter) bool {
	p := blocked.lease.pool
	if !p.IsActive() || p.isRelayEngaged() && p.relays.since.Load() != nil && (p.o.Policy == Hash || p.hasView()) { // the others may wait for other endpoints
		return true
	}
	if p.o.Policy != Hash && len(blocked.lease.retry.skipped.list) == 0 && blocked.lease.retry.bound == nil {
		return false
	}
	lastResort := blocked.lease.waitsForLastResort() && !p.Healthy()
	return slices.ContainsFunc(p.Endpoints(), func(e *Endpoint) bool {
		_, keepsSessions := e.KeepsSessions()
		return (lastResort || !e.down.Load()) && (keepsSessions || !e.Drained()) && !e.isFull(&blocked.lease)
	})
}

// armTimer schedules the next dispatch that no event would cause.
func (q *waitQueue) armTimer() {
	first := q.waiters.Front()
	if first == nil {
		return
	}
	delay := min(time.Until(first.Value.(*waiter).deadline()), resolveInterval)
	if rate := q.state.active.Load().o.Rate; rate > 0 {
		delay = min(delay, max(min(time.Second/time.Duration(rate), rateBurst/2), time.Millisecond))
	}
	now := time.Now()
	due := now.Add(delay)
	switch {
	case q.timer == nil:
		q.timer = time.AfterFunc(delay, q.dispatch)
	case now.Before(q.due) && q.due.Before(due): // a pending timer is never put off
		return
	default:
		q.timer.Reset(delay)
	}
	q.due = due
}
