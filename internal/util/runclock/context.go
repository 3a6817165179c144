package runclock

import (
	"context"
	"errors"
	"sync"
	"time"
)

// A timeoutContext expires at a time on this package's clock. Its Deadline method returns the parent's deadline,
// because package net would set the result on a socket, where pauses count.
type timeoutContext struct {
	context.Context // the parent

	deadline time.Time
	ended    context.Context // canceled with the cause DeadlineExceeded at the deadline
	end      context.CancelCauseFunc

	mu    sync.Mutex
	timer *time.Timer
}

// deadlineKey is the context key for the nearest timeoutContext.
type deadlineKey struct{}

// WithTimeout is like [context.WithTimeout], but measures the timeout on this clock. Use [Left] instead of the
// context's Deadline.
func WithTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	c := &timeoutContext{Context: parent, deadline: Now().Add(timeout)}
	c.ended, c.end = context.WithCancelCause(parent)
	c.check()
	return c, c.cancel
}

// Left returns the time until the earliest deadline of ctx, by either clock, and false if it has none.
func Left(ctx context.Context) (left time.Duration, isLimited bool) {
	if deadline, ok := ctx.Deadline(); ok {
		left, isLimited = time.Until(deadline), true
	}
	for {
		c, ok := ctx.Value(deadlineKey{}).(*timeoutContext)
		if !ok {
			return left, isLimited
		}
		if own := Until(c.deadline); !isLimited || own < left {
			left, isLimited = own, true
		}
		ctx = c.Context
	}
}

// check cancels c if its deadline has passed, and otherwise sets a timer for the remaining time.
func (c *timeoutContext) check() {
	left := Until(c.deadline)
	if left <= 0 {
		c.end(context.DeadlineExceeded)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended.Err() == nil {
		c.timer = time.AfterFunc(left, c.check)
	}
}

func (c *timeoutContext) cancel() {
	c.end(nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer != nil {
		c.timer.Stop()
	}
}

// Done implements [context.Context].
func (c *timeoutContext) Done() <-chan struct{} { return c.ended.Done() }

// Err implements [context.Context].
func (c *timeoutContext) Err() error {
	if errors.Is(context.Cause(c.ended), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return c.ended.Err()
}

// Value implements [context.Context]. It looks keys up in the parent and not in c.ended, because package context would
// otherwise attach child contexts directly to c.ended, and they would report a timeout as a cancellation.
func (c *timeoutContext) Value(key any) any {
	if key == (deadlineKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// AfterFunc lets package context watch c without starting a goroutine for each child context; see [context.AfterFunc].
func (c *timeoutContext) AfterFunc(f func()) (stop func() bool) { return context.AfterFunc(c.ended, f) }
