package upstream

import (
	"container/list"
	"iter"
	"time"
)

// A lane is the part of a [waitQueue] for one kind of client, sorted by deadline. The lanes are served in turn, so that
// an HTTP request does not wait behind a storm of WebSocket handshakes. Callers of its methods must hold waitQueue.mu.
type lane struct {
	waiters     list.List // of *waiter
	framed      int       // the number of waiters that come from a proxy service rather than an http.proxy
	healthyOnly int       // the number of waiters that take no endpoint that is down
}

const (
	requestLane   = iota // HTTP requests and TCP connections
	handshakeLane        // WebSocket handshakes
	heldBackLane         // handshakes that a limit on unanswered ones has delayed, so that they do not block exempt ones
	handoverLane         // established sessions that need a new backend; they cannot retry, so new clients must not overtake them
	onHoldLane           // clients that every endpoint has refused
	overdueLane          // closed TCP clients with undelivered data, which are served only when no other client waits
	numLanes
)

func (q *waitQueue) laneOf(l *Lease) *lane {
	switch {
	case l.retry.isOnHold:
		return &q.lanes[onHoldLane]
	case l.retry.isOverdue:
		return &q.lanes[overdueLane]
	case l.retry.isHandover:
		return &q.lanes[handoverLane]
	case l.Admission().isHeldBack():
		return &q.lanes[heldBackLane]
	case l.retry.isHandshake:
		return &q.lanes[handshakeLane]
	}
	return &q.lanes[requestLane]
}

// insert adds w to the lane, in the order of deadlines.
func (n *lane) insert(w *waiter) {
	isLater := func(e *list.Element) bool { return waiterAt(e).deadline().After(w.deadline()) }
	// Search from both ends of the list: a new client belongs at the back, and a client that is requeued after a
	// dropped connect belongs near the front.
	for front, back := n.waiters.Front(), n.waiters.Back(); w.element == nil; {
		switch {
		case back == nil:
			w.element = n.waiters.PushFront(w)
		case !isLater(back):
			w.element = n.waiters.InsertAfter(w, back)
		case isLater(front):
			w.element = n.waiters.InsertBefore(w, front)
		default:
			front, back = front.Next(), back.Prev()
		}
	}
	w.lane = n
	n.count(w, 1)
}

func (n *lane) remove(w *waiter) {
	n.waiters.Remove(w.element)
	w.element = nil
	n.count(w, -1)
}

func (n *lane) count(w *waiter, delta int) {
	if w.lease.framed {
		n.framed += delta
	}
	if w.lease.healthyOnly {
		n.healthyOnly += delta
	}
}

// first returns the waiter with the earliest deadline, or nil.
func (n *lane) first() *waiter { return waiterAt(n.waiters.Front()) }

// delay returns how long the first waiter has waited.
func (n *lane) delay() time.Duration {
	if w := n.first(); w != nil {
		return time.Since(w.since)
	}
	return 0
}

// isMixed reports whether the lane has clients that differ in Request.Framed or Request.HealthyOnly.
func (n *lane) isMixed() bool {
	all := n.waiters.Len()
	return n.framed > 0 && n.framed < all || n.healthyOnly > 0 && n.healthyOnly < all
}

func waiterAt(e *list.Element) *waiter {
	if e == nil {
		return nil
	}
	return e.Value.(*waiter)
}

// A cursor iterates over the waiters of a lane. The waiter that it returned last may be removed from the lane.
type cursor struct {
	at   *list.Element
	step func(*list.Element) *list.Element
}

// next returns the next waiter, or nil at the end. It also stops at a waiter that has yet to be checked against a
// reloaded configuration, so that no other client overtakes that waiter.
func (c *cursor) next() *waiter {
	w := waiterAt(c.at)
	if w == nil || w.awaitsReview() {
		return nil
	}
	c.at = c.step(c.at)
	return w
}

// all yields every queued client. The caller may remove the waiter that was just yielded.
func (q *waitQueue) all() iter.Seq[*waiter] {
	return func(yield func(*waiter) bool) {
		for i := range q.lanes {
			for at := q.lanes[i].waiters.Front(); at != nil; {
				w := waiterAt(at)
				at = at.Next()
				if !yield(w) {
					return
				}
			}
		}
	}
}
