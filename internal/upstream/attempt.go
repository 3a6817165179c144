package upstream

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// A Caller is the set of callbacks through which an [Attempt] drives a service. They run on the attempt's event loop.
type Caller interface {
	// OnAcquired receives the result of each [Lease.Acquire] or wait; a reload may have moved the lease to a newer pool
	// meanwhile. It returns false to stop the attempt, for example because the caller reuses an idle connection.
	OnAcquired(err error) bool
	// BeginWait reports whether the client is willing to wait for an endpoint, and its deadline on the clock of package
	// runclock. A zero deadline means no limit.
	BeginWait() (deadline time.Time, waits bool)
	// Dial opens the connection that [Lease.DialInfo] describes. The caller reports the result with [Lease.Connected]
	// or [Attempt.Fail].
	Dial()
	// MayRetry is called after a failed dial, and reports whether another endpoint may be tried.
	MayRetry(err error) bool
	// OnUnserved is called when the attempt has finally failed with err, so that the service can reject the client.
	OnUnserved(err error)
}

// An Attempt connects one client to a backend. It acquires a lease, waits in the queue if necessary, asks the caller to
// dial, and tries the next endpoint after a failure. All state is in the lease, so an Attempt is a temporary value that
// need not be stored.
type Attempt struct {
	Lease  *Lease
	Loop   interface{ Post(fn func()) bool }
	Caller Caller
}

// Start picks the best endpoint that the client has not tried and dials it, or queues the client if none is free.
func (a Attempt) Start() { a.Continue(a.Lease.Acquire()) }

// StartAfterReload is like Start, but first moves the lease to the current pool, in case the configuration has been
// reloaded since the lease was made.
func (a Attempt) StartAfterReload() {
	if a.Lease.followReload() {
		a.Start()
	} else {
		a.Continue(ErrBusy)
	}
}

// Continue resumes the attempt after an endpoint has been picked (err is nil) or not. It passes err to
// [Caller.OnAcquired], and unless that returns false, dials, queues the client or gives up.
func (a Attempt) Continue(err error) {
	if a.Caller.OnAcquired(err) {
		a.Proceed(err)
	}
}

// Proceed dials, waits or gives up, depending on err, the result of acquiring the lease.
func (a Attempt) Proceed(err error) {
	switch {
	case err == nil && a.Lease.Admission().mayDial():
		a.Caller.Dial()
	case err == nil:
		a.Start()
	case errors.Is(err, ErrBusy):
		a.Wait()
	default:
		a.Caller.OnUnserved(err)
	}
}

// Wait queues the client for an endpoint, even if one is free. If the client is unwilling to wait, the attempt fails
// with [ErrBusy].
func (a Attempt) Wait() {
	if deadline, waits := a.Caller.BeginWait(); waits {
		a.Lease.Admission().Wait(deadline, a.Loop.Post, a.Continue)
	} else {
		a.Caller.OnUnserved(ErrBusy)
	}
}

// A Failure classifies a failed dial. It decides whether the endpoint is marked down, or only skipped for this client.
type Failure uint8

// The kinds of dial failure.
const (
	Unreachable     Failure = iota // nothing was sent; see [Lease.Fail]
	HandshakeFailed                // the request may have arrived; see [Lease.FailHandshake]
	ClientRejected                 // the endpoint works, but not for this client; see [Lease.Skip]
)

// Fail records that the dial failed with err, and tries the next endpoint if the caller allows it. Two cases do not
// count as failures: if a full listen queue has dropped the connection, the client is queued, and with Options.Redials
// the same endpoint is dialed again.
func (a Attempt) Fail(f Failure, err error) {
	if l := a.Lease; l.Admission().releaseIfDropped(err) {
		a.Wait()
		return
	}
	if a.Lease.takeRedial(f, err) {
		a.Caller.Dial()
		return
	}
	isStalled := a.Lease.Admission().isStalled(err)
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
	err = a.Lease.Acquire()
	if err != nil && isStalled { // no other endpoint is left, so let the client wait for the stalled one
		a.Lease.retry.err, err = nil, ErrBusy
	}
	a.Continue(err)
}

// DialInfo returns the parameters for dialing the leased endpoint. direct is the network path to use unless the
// connection goes through another gateway. The result already counts against the limit on concurrent connects, so the
// caller must dial exactly once with it.
func (l *Lease) DialInfo(direct session.Path) session.DialInfo {
	a := l.Admission()
	if r := l.endpoint.relay; r != nil {
		return session.DialInfo{Addr: r.Via, Path: r.Path, HasAlternative: a.hasAlternative()}
	}
	return session.DialInfo{Addr: l.endpoint.Addr, Path: direct, Pacing: a.ticket(), HasAlternative: a.hasAlternative()}
}

// A DialFunc connects to the endpoint of a lease. It may block.
type DialFunc func(ctx context.Context, l *Lease) (net.Conn, error)

// Connect blocks until it has connected an HTTP request to a backend. It picks an endpoint, waiting until the deadline
// if none is free, calls dial, and tries the next endpoint after a failure. After a success, the caller must release
// the lease.
func (l *Lease) Connect(ctx context.Context, deadline time.Time, dial DialFunc) (net.Conn, error) {
	l.retryState().isRequest = true
	for {
		if err := l.AcquireContext(ctx, deadline); err != nil {
			return nil, err
		}
		if !l.Admission().mayDial() {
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
		case !l.Admission().releaseIfDropped(err):
			l.endpoint.suspendPacing(err)
			l.Fail(err)
		}
	}
}
