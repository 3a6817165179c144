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
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A waitQueue holds the clients of a service for which no endpoint is free or healthy, from all event loops, each in
// its [lane]. Whatever may free an endpoint calls dispatch, which acquires slots for the first waiters. A timer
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
	framed atomic.Int64 // the number of waiters that come from a proxy service rather than an http.proxy
	isHeld atomic.Bool  // no waiter is served, because an upgrade is still restoring the queue

	hasPaced     atomic.Bool
	rejectsPaced atomic.Bool              // throttled clients are rejected instead of queued; see Pool.RejectPaced
	recovery     atomic.Pointer[recovery] // non-nil while clients are delayed because a frozen backend has just resumed

	mu         sync.Mutex // guards what follows
	lanes      [numLanes]lane
	turn       int               // the lane that is served next
	connecting int               // dequeued clients whose attempts have not ended
	growth     int               // how many dequeued clients may connect at once in addition to initialWindow
	patience   overload.Patience // switches to newest-first order while clients give up
	stall      stall
	wastedAt   time.Time // when a backend last replied to a TCP client that had left
	timer      *time.Timer
	due        time.Time // when timer fires
}

const (
	// initialWindow is how many queued clients may connect at once. Each success lets one more start. It is the
	// traditional length of a listen queue (SOMAXCONN).
	initialWindow = 128
	// minTimerDelay keeps a high rate limit from firing the timer for every client.
	minTimerDelay = time.Millisecond
	// rateTimerDelay has the timer fire twice in each rateBurst, so that a late one loses none of the rate.
	rateTimerDelay = rateBurst / 2
	// waveInterval is how long throttled WebSocket handshakes are served newest first after a client has timed out. It is long,
	// because the clients of a reconnect storm arrive and time out in waves.
	waveInterval = 15 * time.Second
)

// A waiter is one client in the queue.
type waiter struct {
	lease   Lease // the queue's copy of the client's lease, which replaces the original when the wait ends
	err     error
	since   time.Time
	lane    *lane
	element *list.Element // nil once it has left the queue
	notify  func()        // called once, on any goroutine, unless the waiter is canceled first

	chosen     *Endpoint // the endpoint whose count of waiters includes this one, or nil
	notBefore  time.Time // the earliest time at which the client may dial a backend that is recovering from a freeze
	isPromised bool      // another lease is about to free a slot for it; see Lease.PromiseSlot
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

// timeFrom returns the time from t, which derives from [time.Now], until the deadline.
func (w *waiter) timeFrom(t time.Time) time.Duration { return w.deadline().Sub(runclock.FromReal(t)) }

// isDue reports whether a paced client may dial: it is neither deferred nor past its deadline. Without the second check, a
// client whose connects are always dropped would retry forever.
func (w *waiter) isDue(now time.Time) bool {
	return !now.Before(w.notBefore) && runclock.Until(w.deadline()) > 0
}

// An outcome is how the connection attempt of a dequeued client has ended.
type outcome uint8

const (
	succeeded outcome = iota
	failed
	abandoned
)

// AcquireContext is Acquire for a goroutine that may block: it waits until the deadline or the end of ctx.
func (l *Lease) AcquireContext(ctx context.Context, deadline time.Time) error {
	err := l.Acquire()
	if !errors.Is(err, ErrBusy) {
		return err
	}
	w, ready := l.Admission().newWaiter(deadline), make(chan struct{})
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

// Waiting returns the number of clients in the wait queue.
func (p *Pool) Waiting() int { return int(p.queue.length.Load()) }

func (q *waitQueue) count(w *waiter, delta int64) {
	q.length.Add(delta)
	if w.chosen != nil {
		w.chosen.waiters.Add(delta * w.lease.slot())
	}
	if w.lease.framed {
		q.framed.Add(delta)
	}
}

// recount moves w to the count of the endpoint for which it now waits, if any. Held lock: waitQueue.mu.
func (w *waiter) recount() {
	from, to := w.chosen, w.lease.retry.chosen
	if from == to {
		return
	}
	if from != nil {
		from.waiters.Add(-w.lease.slot())
	}
	if w.chosen = to; to != nil {
		to.waiters.Add(w.lease.slot())
	}
}

func (q *waitQueue) enqueue(w *waiter) {
	q.mu.Lock()
	if q.rejects(w) || q.hasNoRoomOnHold(w) {
		q.mu.Unlock()
		w.notify()
		return
	}
	q.laneOf(&w.lease).insert(w)
	q.count(w, 1)
	if q.length.Load() == 1 {
		defer q.state.health.wake() // probes are more frequent while clients wait
	}
	// Try to serve w at once, since a slot may have been freed since Acquire. That is pointless behind other waiters, unless
	// they wait for a particular endpoint or under different limits.
	if w.lease.Admission().isPaced() { // try only w: OnRoom serves the other paced clients
		q.serveAndUnlock(serving{first: w, isAlone: true})
		return
	}
	if ahead := waiterAt(w.element.Prev()); ahead == nil || ahead.chosen != nil || q.state.active.Load().hasStickyClients() || w.lane.isMixed() {
		q.serveAndUnlock(serving{first: w})
		return
	}
	q.mu.Unlock()
}

// cancel removes w from the queue, and reports whether it was still waiting. If not, w.notify has been or will be called.
func (q *waitQueue) cancel(w *waiter) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := w.element != nil
	if waiting {
		q.remove(w)
		w.reportLimit()
		q.patience.GiveUp(time.Since(w.since))
		if w.lease.Admission().isPaced() {
			q.stall.noteDeparture(w.since)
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
		q.patience.GiveUp(overload.MaxDelay)
	}
	switch {
	case o == failed || q.length.Load() == 0:
		q.growth = 0
	case o == succeeded:
		q.growth++
	}
	q.serveAndUnlock(serving{})
}

// dispatch serves the waiters that can be served. With an empty queue it costs one atomic load.
func (q *waitQueue) dispatch() {
	if q.length.Load() > 0 {
		q.mu.Lock()
		q.serveAndUnlock(serving{})
	}
}

func (q *waitQueue) onTimer() {
	q.mu.Lock()
	q.serveAndUnlock(serving{isTimer: true})
}

// A serving selects the waiters that serveAndUnlock tries to serve. The zero value selects all.
type serving struct {
	first   *waiter       // if set, only this waiter and those behind it in its lane are tried
	isAlone bool          // only the waiter in the field first is tried, and none behind it
	room    *pacing.Pacer // if set, only waiters that can use this pacer are tried, until its window is full
	isTimer bool          // also try the oldest clients at a handshake limit, which a long wait lets them bypass
}

// cursor returns an iterator over the waiters of n that s selects. It runs oldest first, or newest first if the wait is long
// and clients are timing out. Held lock: mu.
func (q *waitQueue) cursor(n *lane, s serving) cursor {
	switch {
	case n.first() == nil, s.first != nil && s.first.lane != n:
		return cursor{}
	case n == &q.lanes[overdueLane] && int(q.length.Load()) > n.waiters.Len():
		return cursor{}
	case s.isAlone:
		return cursor{s.first.element, func(*list.Element) *list.Element { return nil }}
	case q.patience.ServesNewest(n.delay()), n == &q.lanes[heldBackLane] && q.patience.ServesNewestFor(n.delay(), waveInterval):
		return cursor{n.waiters.Back(), (*list.Element).Prev}
	}
	return cursor{cmp.Or(s.first, n.first()).element, (*list.Element).Next}
}

// serveAndUnlock tries to assign endpoints to the waiters that s selects, and fails all whose deadline has passed. It then
// unlocks mu and notifies those whose wait has ended.
func (q *waitQueue) serveAndUnlock(s serving) {
	if q.isHeld.Load() {
		q.mu.Unlock()
		return
	}
	var served []*waiter
	var cursors [numLanes]cursor
	for i := range cursors {
		cursors[i] = q.cursor(&q.lanes[i], s)
	}
	for i, misses := q.turn, 0; misses < numLanes; i = (i + 1) % numLanes {
		if w := q.serveNext(&cursors[i], s.room); w != nil {
			served, q.turn, misses = append(served, w), (i+1)%numLanes, 0
		} else {
			cursors[i], misses = cursor{}, misses+1
		}
	}
	if s.isTimer { // a client that has been held back for long may pass, whatever the order of its lane
		oldest := cursor{q.lanes[heldBackLane].waiters.Front(), (*list.Element).Next}
		for w := q.serveNext(&oldest, nil); w != nil; w = q.serveNext(&oldest, nil) {
			served = append(served, w)
		}
	}
	for i := range q.lanes {
		for w := q.lanes[i].first(); w != nil && runclock.Until(w.deadline()) <= 0; w = q.lanes[i].first() {
			if q.extendWait(w) {
				continue
			}
			w.err = w.timeoutError()
			w.lease.retry.err = w.err
			w.reportLimit()
			q.remove(w)
			served = append(served, w)
		}
	}
	q.armTimer()
	q.mu.Unlock()
	for _, w := range served {
		w.notify()
	}
}

// serveNext removes and returns the next waiter at c that gets an endpoint or a final error, or nil. Held lock: mu.
func (q *waitQueue) serveNext(c *cursor, room *pacing.Pacer) *waiter {
	var full []*Endpoint // endpoints found at their handshake limit, whose other sticky clients are skipped
	for w := c.next(); w != nil && q.connecting < initialWindow+q.growth; w = c.next() {
		awaits := w.lease.retry.awaits
		awaitsOtherWindow := room != nil && awaits != nil && awaits != room
		if awaitsOtherWindow || slices.Contains(full, w.lease.retry.heldBy) {
			continue
		}
		if room != nil && room.IsFull() {
			break
		}
		if w.lease.Admission().isPaced() && !w.isDue(time.Now()) {
			continue
		}
		w.lease.followReload()
		w.lease.retry.awaits, w.lease.retry.heldBy = nil, nil
		w.err = w.lease.takeSlot()
		w.recount()
		switch lane := q.laneOf(&w.lease); {
		case !errors.Is(w.err, ErrBusy):
			if w.err == nil && w.lease.retry.place == nil && !w.lease.Admission().isHeldBack() { // else the endpoint's pacer limits it
				w.lease.dequeued = true
				q.connecting++
			}
			q.remove(w)
			return w
		case lane != w.lane:
			w.lane.remove(w)
			lane.insert(w)
		case !q.mayServeOthers(w) && !q.mayServeOtherKind(w):
			return nil
		case w.lease.retry.heldBy != nil:
			full = append(full, w.lease.retry.heldBy)
		}
	}
	return nil
}

// mayServeOthers reports whether to keep scanning the queue past the waiter blocked, which got no endpoint: a later waiter
// may be able to use an endpoint that this one cannot.
func (q *waitQueue) mayServeOthers(blocked *waiter) bool {
	p := blocked.lease.pool
	isRelaying := p.isRelayEngaged() && p.relays.since.Load() != nil
	switch {
	case !p.IsActive(), isRelaying && p.hasStickyClients(), isRelaying && p.hasView(): // the others may wait for other endpoints
		return true
	case blocked.lease.retry.isOnHold:
		return false
	}
	if !p.hasStickyClients() && len(blocked.lease.retry.skipped.list) == 0 && blocked.lease.retry.bound == nil && blocked.lease.retry.awaits == nil {
		return false
	}
	lastResort := blocked.lease.Admission().waitsForLastResort() && !p.Healthy()
	return slices.ContainsFunc(p.Endpoints(), func(e *Endpoint) bool {
		_, keepsSessions := e.KeepsSessions()
		isUsable := lastResort || !e.isDown()
		takesClients := keepsSessions || !e.Drained()
		return isUsable && takesClients && !e.isFull(&blocked.lease)
	})
}

// armTimer sets the timer that rechecks the queue for expired deadlines, room under the rate limit and DNS changes.
func (q *waitQueue) armTimer() {
	if q.length.Load() == 0 {
		return
	}
	delay := resolveInterval
	for i := range q.lanes {
		if w := q.lanes[i].first(); w != nil {
			delay = min(delay, runclock.Until(w.deadline()))
		}
	}
	if rate := q.state.active.Load().o.Rate; rate > 0 {
		delay = min(delay, max(min(time.Second/time.Duration(rate), rateTimerDelay), minTimerDelay))
	}
	now := time.Now()
	due := now.Add(delay)
	switch {
	case q.timer == nil:
		q.timer = time.AfterFunc(delay, q.onTimer)
	case now.Before(q.due) && q.due.Before(due): // a pending timer is never put off
		return
	default:
		q.timer.Reset(delay)
	}
	q.due = due
}
