// Package looptest runs what lives on an event loop without one: a Loop whose
// time and posted functions the test moves, and connections that record what is
// done with them. It imports nothing of session, whose own tests can use it.
//
//	l := &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}
//	w := session.NewWorker(l, 0, 0)
//	l.Advance(time.Second)
package looptest

import (
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/transport"
)

// A Loop is a session.Loop; T is session.Transport.
type Loop[T any] struct {
	Time   time.Time
	Posts  []func()
	Posted chan func() // when set, receives what is posted instead
	Dials  []*Conn
	Ended  bool // nothing can be posted

	mu     sync.Mutex // guards Posts against a Post from another goroutine
	timers []*timer
}

type timer struct {
	due time.Time
	fn  func() // nil when stopped or fired
}

// Post queues fn for Turn or Settle, or hands it to Posted.
func (l *Loop[T]) Post(fn func()) bool {
	switch {
	case l.Ended:
		return false
	case l.Posted != nil:
		l.Posted <- fn
	default:
		l.mu.Lock()
		l.Posts = append(l.Posts, fn)
		l.mu.Unlock()
	}
	return true
}

// Now is Time.
func (l *Loop[T]) Now() time.Time { return l.Time }

// RunTime implements [session.Loop].
func (l *Loop[T]) RunTime() time.Time { return l.Now() }

// Tick implements [session.Loop].
func (l *Loop[T]) Tick() uint32 { return uint32(l.Now().UnixNano()) }

// AfterRealTime implements [session.Loop].
func (l *Loop[T]) AfterRealTime(d time.Duration, fn func()) (stop func()) { return l.After(d, fn) }

// After has fn run by Advance.
func (l *Loop[T]) After(d time.Duration, fn func()) (stop func()) {
	t := &timer{l.Time.Add(d), fn}
	l.timers = append(l.timers, t)
	return func() { t.fn = nil }
}

// Dial adds a connection to Dials; the test ends the dial by its Connect or
// Refuse.
func (l *Loop[T]) Dial(to transport.DialInfo, open func(T) Handler) {
	c := &Conn{Remote: to.Addr, Dialed: to, Dialling: true}
	c.Write(to.Preamble)
	l.Dials = append(l.Dials, c)
	c.Handler = open(any(c).(T))
}

// Turn runs what was posted, but not what that posts.
func (l *Loop[T]) Turn() { l.turn() }

func (l *Loop[T]) turn() (ran bool) {
	l.mu.Lock()
	posts := l.Posts
	l.Posts = nil
	l.mu.Unlock()
	for _, fn := range posts {
		fn()
	}
	return len(posts) > 0
}

// Settle runs what was posted, and what that posts.
func (l *Loop[T]) Settle() {
	for l.turn() {
	}
}

// Advance moves the time, fires timers and settles.
func (l *Loop[T]) Advance(d time.Duration) {
	l.Time = l.Time.Add(d)
	for _, t := range l.timers {
		if fn := t.fn; fn != nil && !t.due.After(l.Time) {
			t.fn = nil
			fn()
		}
	}
	l.Settle()
}
