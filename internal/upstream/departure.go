package upstream

import (
	"time"

	"github.com/kzfast/kzfast/internal/util/overload"
)

// A TCP client that has sent data stays in the wait queue when it closes. It may only have half-closed, or expect no reply,
// and its data has to be delivered. It counts as having timed out only if it has closed late, and then resets the backend's
// reply.

// ClientClosed records the FIN of a TCP client whose data is waiting for a backend connection. It reports whether the
// client has probably given up: a deliberate half-close comes right after the request, and a timeout much later.
func (a Admission) ClientClosed() (hasGivenUp bool) {
	l := a.lease
	if !a.HasWaited() {
		return false
	}
	q, since := &l.pool.queue, l.retry.pacedSince
	q.mu.Lock()
	defer q.mu.Unlock()
	w := l.retry.waiter
	if w != nil {
		since = w.since
	}
	if since.IsZero() || time.Since(since) < overload.MaxDelay {
		return false
	}
	l.retry.hasClosed = true
	if w != nil && w.element != nil {
		w.lease.retry.hasClosed = true
	}
	if a.isPaced() {
		q.stall.noteDeparture(since)
	}
	return true
}

// overdueWaits is how much longer the data of a closed TCP client may wait for a backend, as a multiple of the original
// timeout. That lets a backend work off an overload, and still frees the memory in the end.
const overdueWaits = 4

// extendWait gives an expired waiter more time, at the lowest priority, and reports whether it did. It does so once, for a
// TCP client that has closed and was overtaken by newer clients. That client may be a fire-and-forget sender, whose data
// must not be lost. Held lock: mu.
func (q *waitQueue) extendWait(w *waiter) bool {
	r := w.lease.retry
	if !r.hasClosed || r.isOverdue || r.isOnHold || q.wastedAt.Before(w.since) {
		return false
	}
	w.lane.remove(w)
	r.isOverdue, r.deadline = true, r.deadline.Add(overdueWaits*w.timeFrom(w.since))
	q.lanes[overdueLane].insert(w)
	return true
}

// Replied records the first reply of a TCP backend to a client that was queued. The rate of replies tells the wait
// queue whether a backend that was frozen has caught up.
func (a Admission) Replied() { a.lease.pool.queue.noteResponse(&a.lease.endpoint.pacer) }

// RecordWastedReply records that a TCP client had disconnected before the backend replied. That is a sign of overload,
// which makes a long wait queue serve its newest clients first.
func (a Admission) RecordWastedReply() {
	q := &a.lease.pool.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	q.wastedAt = time.Now()
	q.patience.GiveUp(overload.MaxDelay)
}

// noteDeparture records that a client has disconnected while waiting for a backend's response, which is a sign of overload.
func (q *waitQueue) noteDeparture() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.patience.GiveUp(overload.MaxDelay)
}
