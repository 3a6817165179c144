package session

import (
	"context"
	"errors"
)

// On runs fn on the loop of w and waits for it. What fn has touched must not be touched
// again after an error. The loop logs a panic of fn.
func On(ctx context.Context, w *Worker, fn func()) error { return OnLoop(ctx, w.Loop, fn) }

// OnLoop is [On] for a loop without a [Worker].
func OnLoop(ctx context.Context, l interface{ Post(func()) bool }, fn func()) error {
	done := make(chan error, 1)
	if !l.Post(func() {
		err := errPanicked
		defer func() { done <- err }()
		fn()
		err = nil
	}) {
		return ErrStopped
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ErrStopped is the end of a loop, and so of the gateway.
var ErrStopped = errors.New("the gateway has stopped")

var errPanicked = errors.New("internal error, see the stack trace in the log")
