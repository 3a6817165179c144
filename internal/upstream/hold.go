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

func (l *Lease) wasOnHold() bool { return l.retry != nil && !l.retry.holdUntil.IsZero() }

// holdsOutFor reports whether l has been put on hold, and must not dial e until that accepts connections again.
func (l *Lease) holdsOutFor(e *Endpoint) bool {
	return l.wasOnHold() && l.pool.o.RetryDuration > 0 && e.isClosed()
}

// putOnHold is called when no endpoint is left for l. It reports whether l should wait for one to accept connections.
func (l *Lease) putOnHold() bool {
	if l.pool.o.RetryDuration == 0 || l.rejected {
		return false
	}
	r, now := l.retryState(), runclock.Now()
	isFirst := !l.wasOnHold()
	switch result := connectResultOf(r.err); {
	case !isFirst && !now.Before(r.holdUntil):
		return false
	case isFirst && r.err != nil && result != refused && result != unreachable:
		return false
	case !l.isRefusedEverywhere(isFirst):
		return false
	case isFirst:
		r.holdUntil = now.Add(l.pool.o.RetryDuration)
	}
	r.err, r.skipped, r.isOnHold = l.noEndpoint(), Set{}, true
	return true
}

// isRefusedEverywhere reports whether no endpoint accepts connections, which includes a name without an address, but not a
// pool that is drained. With ignoresSkipped, an endpoint that l has avoided for a resend counts as closed.
func (l *Lease) isRefusedEverywhere(ignoresSkipped bool) bool {
	endpoints := l.pool.Endpoints()
	hasClosed := len(endpoints) == 0
	for _, e := range endpoints {
		switch {
		case e.Drained():
		case e.isClosed(), ignoresSkipped && l.retry.hasSkipped(e):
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
