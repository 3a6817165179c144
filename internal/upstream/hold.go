package upstream

import (
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// With Options.RetryDuration, a client that every endpoint has refused is put on hold in the wait queue instead of
// failing. Nothing of its request has been sent, so any request can wait. It does not dial meanwhile: the health checker
// probes the endpoints for all clients on hold, and the queue serves them once one accepts connections.

// maxOnHold bounds the clients that a service has on hold, since each takes a file descriptor and a buffer. Further
// clients fail at once.
const maxOnHold = 10_000

// isClosed reports whether e is down, and has not accepted its latest connection.
func (e *Endpoint) isClosed() bool { return e.isDown() && e.lastConnect.load() != accepted }

func (r *retryState) wasOnHold() bool { return r != nil && !r.holdUntil.IsZero() }

// holdsOutFor reports whether the client has been put on hold, and must not dial e until that accepts connections
// again.
func (a Admission) holdsOutFor(e *Endpoint) bool {
	return a.lease.retry.wasOnHold() && a.lease.pool.o.RetryDuration > 0 && e.isClosed()
}

// putOnHold is called when no endpoint is left. It reports whether the client should wait for one to accept
// connections.
func (a Admission) putOnHold() bool {
	l := a.lease
	if l.pool.o.RetryDuration == 0 || l.rejected {
		return false
	}
	r, now := l.retryState(), runclock.Now()
	isFirst := !r.wasOnHold()
	switch result := connectResultOf(r.err); {
	case !isFirst && !now.Before(r.holdUntil):
		return false
	case isFirst && r.err != nil && result != refused && result != unreachable:
		return false
	case !a.isRefusedEverywhere(isFirst):
		return false
	case isFirst:
		r.holdUntil = now.Add(l.pool.o.RetryDuration)
	}
	r.err, r.skipped, r.isOnHold = l.noEndpoint(), Set{}, true
	return true
}

// isRefusedEverywhere reports whether no endpoint accepts connections, which includes a name without an address, but
// not a pool that is drained. With ignoresSkipped, an endpoint that the client has avoided for a resend counts as
// closed.
func (a Admission) isRefusedEverywhere(ignoresSkipped bool) bool {
	endpoints := a.lease.pool.Endpoints()
	hasClosed := len(endpoints) == 0
	for _, e := range endpoints {
		switch {
		case e.Drained():
		case e.isClosed(), ignoresSkipped && a.lease.retry.hasSkipped(e):
			hasClosed = true
		default:
			return false
		}
	}
	return hasClosed
}

// hasNoRoomOnHold reports whether w must fail because too many clients are on hold. If so, it sets w's error.
// Held lock: mu.
func (q *waitQueue) hasNoRoomOnHold(w *waiter) bool {
	if !w.lease.retry.isOnHold || q.lanes[onHoldLane].waiters.Len() < maxOnHold {
		return false
	}
	w.err = w.lease.retry.err
	return true
}
