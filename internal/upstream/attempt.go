package upstream

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// A Caller is a service's side of an [Attempt]. Its methods run on the loop of the attempt.
type Caller interface {
	// OnAcquired gets the result of each [Lease.Acquire] or wait, after which the lease may belong to a later
	// configuration. It reports false if the caller goes on by itself, for example on an idle connection.
	OnAcquired(err error) bool
	// BeginWait reports whether the client waits for an endpoint, and until when by package runclock. The zero time never comes.
	BeginWait() (deadline time.Time, waits bool)
	// Dial opens the connection that [Lease.DialInfo] describes. [Lease.Connected] or [Attempt.Fail] follows.
	Dial()
	// MayRetry is told of a failure, and reports whether another endpoint may be tried.
	MayRetry(err error) bool
	// OnUnserved ends an attempt that has got no connection.
	OnUnserved(err error)
}

// An Attempt gets one client a connection to a backend: it takes a lease, waits for one if it must, has the caller dial,
// and after a failure goes on to the next endpoint. All its state is in the lease, so a service makes one wherever it
// needs one, and a connection that is established keeps no memory for it.
type Attempt struct {
	Lease  *Lease
	Loop   interface{ Post(fn func()) bool }
	Caller Caller
}

// Start begins with the best endpoint that the lease has not tried.
func (a Attempt) Start() { a.Continue(a.Lease.Acquire()) }

// StartLate is Start for a lease that may have been made before a reload.
func (a Attempt) StartLate() {
	if a.Lease.followReload() {
		a.Start()
	} else {
		a.Continue(ErrBusy)
	}
}

// Continue goes on with the result of acquiring the lease.
func (a Attempt) Continue(err error) {
	if a.Caller.OnAcquired(err) {
		a.Proceed(err)
	}
}

// Proceed is Continue for a caller that has seen the result already.
func (a Attempt) Proceed(err error) {
	switch {
	case err == nil && a.Lease.mayDial():
		a.Caller.Dial()
	case err == nil:
		a.Start()
	case errors.Is(err, ErrBusy):
		a.Wait()
	default:
		a.Caller.OnUnserved(err)
	}
}

// Wait joins the wait queue, even if an endpoint is free.
func (a Attempt) Wait() {
	if deadline, waits := a.Caller.BeginWait(); waits {
		a.Lease.Wait(deadline, a.Loop.Post, a.Continue)
	} else {
		a.Caller.OnUnserved(ErrBusy)
	}
}

// A Failure says what a failed dial shows about its endpoint.
type Failure uint8

// The failures.
const (
	Unreachable     Failure = iota // nothing was sent; see [Lease.Fail]
	HandshakeFailed                // the request may have arrived; see [Lease.FailHandshake]
	ClientRejected                 // the endpoint works, but not for this client; see [Lease.Skip]
)

// Fail records that the dial has ended with err, and goes on to the next endpoint if the caller allows that. A connection
// that [IsDropped] has not failed: its client waits for its turn, and the caller is not asked. Nor has one that is redialed.
func (a Attempt) Fail(f Failure, err error) {
	if l := a.Lease; l.releaseIfDropped(err) {
		a.Wait()
		return
	}
	if a.Lease.takeRedial(f, err) {
		a.Caller.Dial()
		return
	}
	isStalled := a.Lease.isStalled(err)
	if !isStalled {
		a.Lease.endpoint.suspendPacing(err)
	}
	switch f {
	case Unreachable:
		a.Lease.Fail(err)
	case HandshakeFailed:
		a.Lease.FailHandshake(err)
		a.Lease.endpoint.noteRefusal(err)
	case ClientRejected:
		a.Lease.Skip(err)
	}
	if !a.Caller.MayRetry(err) {
		return
	}
	if err = a.Lease.Acquire(); err != nil && isStalled { // with nowhere else to go, the client may as well wait
		a.Lease.retry.err, err = nil, ErrBusy
	}
	a.Continue(err)
}

// DialInfo says how to connect to the leased endpoint. direct is the path to its backend, which a relay replaces. The
// result is for one dial, which must follow.
func (l *Lease) DialInfo(direct session.Path) session.DialInfo {
	if r := l.endpoint.relay; r != nil {
		return session.DialInfo{Addr: r.Via, Path: r.Path}
	}
	return session.DialInfo{Addr: l.endpoint.Addr, Path: direct, Pacing: l.ticket()}
}

// A DialFunc connects the endpoint of a lease for a goroutine that may block.
type DialFunc func(ctx context.Context, l *Lease) (net.Conn, error)

// Connect is an [Attempt] for a goroutine that may block, which waits for an endpoint until the deadline. Without an error,
// the caller must release the lease.
func (l *Lease) Connect(ctx context.Context, deadline time.Time, dial DialFunc) (net.Conn, error) {
	for {
		if err := l.AcquireContext(ctx, deadline); err != nil {
			return nil, err
		}
		if !l.mayDial() {
			continue
		}
		began := time.Now()
		c, err := dial(ctx, l)
		for err != nil && ctx.Err() == nil && l.takeRedial(Unreachable, err) {
			c, err = dial(ctx, l)
		}
		switch {
		case err == nil:
			l.Connected(time.Since(began))
			return c, nil
		case ctx.Err() != nil: // the client has left
			l.Release()
			return nil, err
		case !l.releaseIfDropped(err):
			l.endpoint.suspendPacing(err)
			l.Fail(err)
		}
	}
}

// Bind has the attempts of l go to e only, whatever its health and limits, and end with the first failure.
func (l *Lease) Bind(e *Endpoint) { l.retryState().bound = e }

// takeBoundSlot is takeSlot after Bind.
func (l *Lease) takeBoundSlot() error {
	switch e := l.retry.bound; {
	case l.Err() != nil:
		return l.Err()
	case !e.reservePlace(l):
		return ErrBusy
	default:
		l.takeSlotAt(e)
		return nil
	}
}
