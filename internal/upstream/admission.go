package upstream

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// An Admission decides when the client of a [Lease] may proceed to a backend, while the lease says to which backend. It
// makes the client wait in the pool's queue for a free connection slot, for room in a listen queue (pacing.go), for the
// limit on unanswered handshakes (handshakes.go), or for a backend that accepts connections again (hold.go). It also
// reports clients that give up to the queue (stall.go).
//
// Like an [Attempt], it is a temporary value. Its state is allocated only for a client that waits, fails or sends a
// handshake, and is freed when the backend has accepted that client, so it adds no memory to an idle connection.
type Admission struct{ lease *Lease }

// Admission returns the admission control for the lease's client. The result is valid until the lease is moved.
func (l *Lease) Admission() Admission { return Admission{l} }

// An admissionState holds the waits and reservations of an [Admission] until its client is connected.
type admissionState struct {
	deadline time.Time // when waiting for a backend times out; set by the first wait, and not extended by later ones
	waiter   *waiter   // non-nil while the client is in the wait queue

	pacedSince   time.Time     // when the client first met a full listen queue; zero if it has not
	reservation  *pacing.Pacer // the connect limiter at which the next dial has a reservation, or nil
	reservedAt   time.Time
	chosen       *Endpoint     // the endpoint that counts this throttled client among its waiters, or nil
	awaitedPacer *pacing.Pacer // the connect limiter that the client waits for, if it can use only one endpoint
	throttledAt  *Endpoint     // the endpoint that a sticky client waits for, at its handshake limit or on hold, or nil

	requestState
}

// A requestState is the part of an [admissionState] that is needed until the backend has responded.
type requestState struct {
	repeats   int  // how often the backend has dropped the client's first bytes, so that they were resent
	hasClosed bool // the TCP client has sent a FIN after a long wait
	isOverdue bool // the wait has timed out once, and was extended to deliver the data of a client that has closed
	isRequest bool // the lease is for an HTTP request from Lease.Connect, and so is not long-lived

	isOnHold  bool      // the client waits for an endpoint to accept connections; see hold.go
	holdUntil time.Time // when that wait times out, on the clock of package runclock; zero if the client was never on hold

	drop drop // the latest connection that an endpoint has closed without a response

	// These fields are used by the limit on unanswered handshakes; see handshakes.go.
	client       netip.Addr
	handshake    *pacing.Handshake
	isHandshake  bool
	isSubrequest bool // the request goes to an authentication server, and is limited like a handshake
	isHandover   bool
	heldBackAt   time.Time
}

// isNeededUntilResponse reports whether r must be retained after the backend connection is established, because the
// request may still have to be resent.
func (r *requestState) isNeededUntilResponse(wasRejected bool) bool {
	return r.repeats > 0 || r.isHandshake || wasRejected
}

// forever is the timeout that is used for a client without a deadline.
const forever = 100 * 365 * 24 * time.Hour

// Wait joins the wait queue after Acquire has returned [ErrBusy]. It later calls done with the result of acquiring, or
// with [outage.ErrNoneFree] or [outage.ErrBackedUp] at the deadline. After a Release, done is not called.
//
// The deadline is on the clock of package runclock, and zero means none. post must run a function on the lease's event
// loop, and report false if that loop has ended.
func (a Admission) Wait(deadline time.Time, post func(func()) bool, done func(error)) {
	l := a.lease
	w := a.newWaiter(deadline)
	deliver := func() {
		if l.retry == nil || l.retry.waiter != w {
			w.lease.Release()
			return
		}
		*l = w.lease
		done(w.err)
	}
	w.notify = func() {
		if !post(deliver) {
			w.lease.Release()
		}
	}
	l.retry.waiter = w
	l.pool.queue.enqueue(w)
}

// newWaiter releases the lease, and returns an entry for the wait queue that has a copy of it. The copy forgets which
// endpoints have failed, since they may recover during the wait.
func (a Admission) newWaiter(deadline time.Time) *waiter {
	l := a.lease
	l.Release()
	r := l.retryState()
	if deadline.IsZero() {
		deadline = runclock.Now().Add(forever)
	}
	if r.deadline.IsZero() {
		r.deadline = deadline
	}
	l.pool.countAsHeld(l)
	w := &waiter{lease: *l, since: cmp.Or(r.pacedSince, time.Now()), chosen: r.chosen}
	w.lease.retry = &retryState{
		skipped: SetOf(r.skipped.list), received: slices.Clone(r.received), relayFailures: r.relayFailures,
		err: r.err, bound: r.bound,
		admissionState: admissionState{
			deadline: r.deadline, pacedSince: r.pacedSince, chosen: r.chosen, requestState: r.requestState,
		},
	}
	return w
}

// IsWaiting reports whether the client has joined the wait queue, and has not yet received the result of its wait.
func (a Admission) IsWaiting() bool { return a.lease.retry != nil && a.lease.retry.waiter != nil }

// HasWaited reports whether the client has been in the wait queue, and has no connection yet.
func (a Admission) HasWaited() bool { return a.lease.retry != nil && !a.lease.retry.deadline.IsZero() }

// endAttempt tells the wait queue how the dial of a client that has just left the queue has ended. Only the first call
// has an effect.
func (a Admission) endAttempt(o outcome) {
	l := a.lease
	if l.dequeued {
		l.dequeued = false
		l.pool.queue.attemptEnded(o)
	}
}
