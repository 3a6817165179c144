package pacing

import (
	"container/list"
	"time"
)

// A [WaitQueue] orders waiting clients so that a server stays useful when more arrive than it can serve.
//
// A first-in first-out queue collapses under overload: it grows until each client is served just as it gives up, and
// then all the work is wasted. The queues of this package are first-in first-out while they are short, and serve the
// newest client first once the oldest has waited for [MaxQueueDelay]. The excess then waits until it leaves or times
// out, and the others are served at once. With a [Patience], the order changes only while clients give up.

// MaxQueueDelay is the wait of the oldest client at which a queue counts as overloaded, and may serve the newest client
// first.
const MaxQueueDelay = 250 * time.Millisecond

// QueueAlarmDelay is how long a queue must stay overloaded before it raises an alarm. It is longer than a failover, so
// that a failover alone raises none.
const QueueAlarmDelay = 5 * time.Second

// A WaitQueue holds waiting values. The zero value is empty. It is not safe for concurrent use.
type WaitQueue[T any] struct {
	entries  list.List // of *Entry[T], the oldest first
	patience *Patience // may be nil
}

// NewPatientQueue returns a queue that keeps the order of arrival until its clients give up; see [WaitQueue.Withdraw].
func NewPatientQueue[T any]() WaitQueue[T] { return WaitQueue[T]{patience: new(Patience)} }

// A WaitEntry is the handle of a value in a [WaitQueue].
type WaitEntry[T any] struct {
	value   T
	since   time.Time
	element *list.Element // nil once the value has left the queue
}

// Push adds v to the queue.
func (q *WaitQueue[T]) Push(v T) *WaitEntry[T] {
	e := &WaitEntry[T]{value: v, since: time.Now()}
	e.element = q.entries.PushBack(e)
	return e
}

// Peek returns the value to serve next. The queue must not be empty.
func (q *WaitQueue[T]) Peek() T { return q.next().value }

// Pop removes and returns the value to serve next. The queue must not be empty.
func (q *WaitQueue[T]) Pop() T {
	e := q.next()
	q.Remove(e)
	q.patience.noteServed()
	return e.value
}

func (q *WaitQueue[T]) next() *WaitEntry[T] {
	if q.patience.ServesNewest(q.Delay()) {
		return q.entries.Back().Value.(*WaitEntry[T])
	}
	return q.entries.Front().Value.(*WaitEntry[T])
}

// Remove takes e out of the queue, and reports whether it was still waiting.
func (q *WaitQueue[T]) Remove(e *WaitEntry[T]) bool {
	if e.element == nil {
		return false
	}
	q.entries.Remove(e.element)
	e.element = nil
	return true
}

// Withdraw is like Remove, but also records that the client has given up.
func (q *WaitQueue[T]) Withdraw(e *WaitEntry[T]) bool {
	wasWaiting := q.Remove(e)
	if wasWaiting && q.patience != nil {
		q.patience.GiveUp(time.Since(e.since))
	}
	return wasWaiting
}

// Len returns the number of waiting values.
func (q *WaitQueue[T]) Len() int { return q.entries.Len() }

// Delay returns how long the oldest value has waited, 0 for an empty queue.
func (q *WaitQueue[T]) Delay() time.Duration {
	oldest := q.entries.Front()
	if oldest == nil {
		return 0
	}
	return time.Since(oldest.Value.(*WaitEntry[T]).since)
}
