package upstream

import (
	"cmp"
	"container/list"
	"errors"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// This file serves the wait queue: it picks endpoints for the waiters, and fails those whose deadline has passed.

const (
	// minTimerDelay keeps a high rate limit from firing the timer for every client.
	minTimerDelay = time.Millisecond
	// rateTimerDelay makes the queue's timer fire twice per rateBurst, so that a late timer does not lower the rate.
	rateTimerDelay = rateBurst / 2
	// waveInterval is how long throttled WebSocket handshakes are served newest first after a client has timed out. It
	// is long, because the clients of a reconnect storm arrive and time out in waves.
	waveInterval = 15 * time.Second
)

// dispatch assigns endpoints to as many queued clients as possible. With an empty queue it costs one atomic load.
func (q *waitQueue) dispatch() {
	if q.length.Load() > 0 {
		q.mu.Lock()
		q.serveAndUnlock(dispatchScope{})
	}
}

func (q *waitQueue) onTimer() {
	q.mu.Lock()
	q.serveAndUnlock(dispatchScope{isTimer: true})
}

// A dispatchScope selects the waiters that serveAndUnlock tries to serve. The zero value selects all.
type dispatchScope struct {
	first     *waiter       // if set, only this waiter and the later ones in its lane are tried
	isAlone   bool          // only the waiter in the field first is tried, and no later ones
	onlyPacer *pacing.Pacer // if set, only waiters that can use this pacer are tried, until its window is full
	isTimer   bool          // also try the oldest clients at a handshake limit, since they may bypass it after a long wait
}

// cursor returns an iterator over the waiters of n that s selects. It runs oldest first, or newest first if the wait is
// long and clients are timing out. The caller must hold q.mu.
func (q *waitQueue) cursor(n *lane, s dispatchScope) cursor {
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

// serveAndUnlock tries to assign endpoints to the waiters that s selects, and fails all whose deadline has passed. It
// then unlocks mu and notifies those whose wait has ended.
func (q *waitQueue) serveAndUnlock(s dispatchScope) {
	if q.isHeld.Load() {
		q.mu.Unlock()
		return
	}
	q.endHoldsForOwnEndpoints()
	var served []*waiter
	var cursors [numLanes]cursor
	for i := range cursors {
		cursors[i] = q.cursor(&q.lanes[i], s)
	}
	for i, misses := q.turn, 0; misses < numLanes; i = (i + 1) % numLanes {
		if w := q.serveNext(&cursors[i], s.onlyPacer); w != nil {
			served, q.turn, misses = append(served, w), (i+1)%numLanes, 0
		} else {
			cursors[i], misses = cursor{}, misses+1
		}
	}
	if s.isTimer { // clients that have waited long bypass the handshake limit, even if their lane is served newest first
		oldest := cursor{q.lanes[heldBackLane].waiters.Front(), (*list.Element).Next}
		for w := q.serveNext(&oldest, nil); w != nil; w = q.serveNext(&oldest, nil) {
			served = append(served, w)
		}
	}
	for i := range q.lanes {
		for w := q.lanes[i].first(); w != nil && runclock.Until(w.deadline()) <= 0; w = q.lanes[i].first() {
			if r := w.lease.retry; r.isOnHold && r.throttledAt != nil { // its hold has ended during this call
				break
			}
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

// serveNext advances c to the next waiter that gets an endpoint or a final error, removes it from the queue and returns
// it. It returns nil if there is none. The caller must hold q.mu.
func (q *waitQueue) serveNext(c *cursor, room *pacing.Pacer) *waiter {
	var full []*Endpoint // endpoints found down or at their handshake limit, whose other sticky clients are skipped
	for w := c.next(); w != nil && q.connecting < initialWindow+q.growth; w = c.next() {
		awaits := w.lease.retry.awaitedPacer
		awaitsOtherWindow := room != nil && awaits != nil && awaits != room
		if awaitsOtherWindow || slices.Contains(full, w.lease.retry.throttledAt) {
			continue
		}
		if room != nil && room.IsFull() {
			break
		}
		if w.lease.Admission().isPaced() && !w.mayDialAt(time.Now()) {
			continue
		}
		if q.removeIfMoved(w) {
			return w
		}
		w.lease.retry.awaitedPacer, w.lease.retry.throttledAt = nil, nil
		w.err = w.lease.takeSlot()
		switch lane := q.laneOf(&w.lease); {
		case !errors.Is(w.err, ErrBusy):
			if w.err == nil && w.lease.retry.reservation == nil && !w.lease.Admission().isHeldBack() { // count only dials that no endpoint throttles already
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
		case w.lease.retry.throttledAt != nil:
			full = append(full, w.lease.retry.throttledAt)
		}
	}
	return nil
}

// mayServeOthers reports whether to keep scanning the queue past the waiter blocked, which got no endpoint: a later
// waiter may be able to use an endpoint that this one cannot.
func (q *waitQueue) mayServeOthers(blocked *waiter) bool {
	p := blocked.lease.pool
	isRelaying := p.isRelayEngaged() && p.relays.since.Load() != nil
	switch {
	case !p.IsActive(), isRelaying && p.hasStickyClients(), isRelaying && p.isShared: // later waiters may need other endpoints
		return true
	case blocked.lease.retry.isOnHold: // every endpoint refuses connections, unless the client waits for its own
		return blocked.lease.retry.throttledAt != nil
	}
	if !p.hasStickyClients() && len(blocked.lease.retry.skipped.list) == 0 && blocked.lease.retry.bound == nil && blocked.lease.retry.awaitedPacer == nil {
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
	case now.Before(q.timerAt) && q.timerAt.Before(due): // never postpone a pending timer
		return
	default:
		q.timer.Reset(delay)
	}
	q.timerAt = due
}
