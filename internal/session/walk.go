package session

import (
	"context"
	"iter"
	"slices"
)

// PerTurn is the number of sessions that a long job handles in one iteration of an event loop. With one socket write
// per session, it keeps the iteration to about 4 ms.
const PerTurn = 256

// Budget returns how many sessions a long job may handle in this turn of l. That is normally [PerTurn], but the
// engine's loops lift the limit before a snapshot.
func Budget(l Loop) int {
	if own, ok := l.(interface{ Budget() int }); ok {
		return own.Budget()
	}
	return PerTurn
}

// A Cursor iterates over the sessions that a worker had when the cursor was opened, across any number of turns. It
// returns each session exactly once, and skips those that have ended or were added since. It may be used only on the
// worker's loop.
type Cursor struct {
	list *list
	left int // left is the number of sessions not yet returned; they have the indexes 0 to left-1.
}

// Cursor starts an iteration over the worker's sessions. The cursor must be read to its end or closed, because each
// open cursor makes [Worker.Remove] a little slower.
func (w *Worker) Cursor() *Cursor {
	l := &w.sessions
	c := &Cursor{l, l.n}
	l.cursors = append(l.cursors, c)
	return c
}

// Next returns the next session. At the end it closes the cursor and returns nil.
func (c *Cursor) Next() Session {
	if c.left == 0 {
		c.Close()
		return nil
	}
	c.left--
	return *c.list.at(c.left)
}

// Left returns the number of sessions that the cursor has yet to return.
func (c *Cursor) Left() int { return c.left }

// SkipTo skips sessions until at most left remain. Passing the last result of Left from an earlier cursor resumes that
// cursor's iteration. No session is missed then, but some may be returned again.
func (c *Cursor) SkipTo(left int) { c.left = max(min(c.left, left), 0) }

// Close ends the iteration. It may be called more than once.
func (c *Cursor) Close() {
	c.left = 0
	c.list.cursors = slices.DeleteFunc(c.list.cursors, func(other *Cursor) bool { return other == c })
}

// All yields all sessions of the loop in a single turn, from the end of the list. Sessions may end during the
// iteration. A loop that is serving clients must use [Worker.Walk] instead, which does not stall it.
func (w *Worker) All() iter.Seq[Session] {
	return func(yield func(Session) bool) {
		cursor := w.Cursor()
		defer cursor.Close()
		for c := cursor.Next(); c != nil; c = cursor.Next() {
			if !yield(c) {
				return
			}
		}
	}
}

// Walk calls visit for each session until visit returns false, and then calls done, which may be nil. It handles up to
// [PerTurn] sessions right away, and the same number in each later turn of the loop. visit may add and remove sessions.
// If visit panics, the walk continues with the next session.
func (w *Worker) Walk(visit func(Session) bool, done func()) { w.walk(w.Cursor(), visit, done) }

func (w *Worker) walk(cursor *Cursor, visit func(Session) bool, done func()) {
	var step func()
	step = func() {
		ended := false
		defer func() {
			if !ended {
				w.Loop.Post(step)
			}
		}()
		for n := Budget(w.Loop); n > 0 && !ended; n-- {
			c := cursor.Next()
			ended = c == nil || !visit(c)
		}
		if ended {
			cursor.Close()
			if done != nil {
				done()
			}
		}
	}
	step()
}

// WalkAll runs [Worker.Walk] on all workers concurrently and waits for the walks. When visit returns false, only the
// walk of that worker ends. When ctx ends, so do the walks, but visit may still be running as WalkAll returns. It must
// not be called on a loop.
func WalkAll(ctx context.Context, workers []*Worker, visit func(*Worker, Session) bool) error {
	done := make(chan struct{}, len(workers))
	for _, w := range workers {
		posted := w.Loop.Post(func() {
			w.Walk(func(c Session) bool { return ctx.Err() == nil && visit(w, c) }, func() { done <- struct{}{} })
		})
		if !posted {
			return ErrStopped
		}
	}
	for range workers {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
