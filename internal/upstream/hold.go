package upstream

import (
	"time"

	"github.com/kzfast/kzfast/internal/util/runclock"
)

// With Options.RetryDuration, a client that every endpoint has refused is put on hold in the wait queue instead of
// failing. Nothing of its request has been sent, so any request can wait. It does not dial meanwhile: the health
// checker probes the endpoints for all clients on hold, and the queue serves them once one accepts connections.

// maxOnHold limits how many clients of a service may wait for a backend that refuses connections, since each takes a
// file descriptor and a buffer. Further clients fail at once.
const maxOnHold = 10_000

// acceptsNoConnections reports whether e is down, and the latest TCP connect to it has failed.
func (e *Endpoint) acceptsNoConnections() bool { return e.isDown() && e.lastConnect.load() != accepted }

func (r *retryState) wasOnHold() bool { return r != nil && !r.holdUntil.IsZero() }

// awaitsRecoveryOf reports whether the client is waiting for a backend to come back (Options.RetryDuration), and must
// not dial e because e still accepts no connections.
func (a Admission) awaitsRecoveryOf(e *Endpoint) bool {
	return a.lease.retry.wasOnHold() && a.lease.pool.o.RetryDuration > 0 && e.acceptsNoConnections()
}

// putOnHold is called when the client has no endpoint left to try. It reports whether the client should wait for one to
// accept connections again (Options.RetryDuration), and if so, prepares the lease for that wait.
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

// isRefusedEverywhere reports whether no endpoint accepts connections. It is true if the backends have no addresses,
// but false if all are drained.
//
// For the first hold, an endpoint that the client avoids for a resend counts as refusing. Afterward an endpoint counts
// so until the client has dialed it: one that has just begun to listen may have yet to pass its health check.
func (a Admission) isRefusedEverywhere(isFirst bool) bool {
	endpoints := a.lease.pool.Endpoints()
	hasClosed := len(endpoints) == 0
	for _, e := range endpoints {
		switch isSkipped := a.lease.retry.hasSkipped(e); {
		case e.Drained():
		case e.acceptsNoConnections(), isFirst && isSkipped, !isFirst && !isSkipped:
			hasClosed = true
		default:
			return false
		}
	}
	return hasClosed
}

// awaitedEndpoint returns the endpoint that the pin of a client on hold names, if that is still down and the client has
// time to wait for it. Otherwise it returns nil.
func (p *Pool) awaitedEndpoint(l *Lease) *Endpoint {
	r := l.retry
	if !r.wasOnHold() || l.pin == 0 || l.session.isNew() || l.session.isOnBackup() {
		return nil
	}
	if p.o.RetryDuration == 0 || runclock.Until(r.holdUntil) <= 0 {
		return nil
	}
	own := p.current().withID(l.pin)
	if own == nil || !own.isDown() || own.Drained() || r.hasSkipped(own) {
		return nil
	}
	return own
}

// holdsForOwnEndpoint reports whether a client must keep waiting for own, its [Pool.awaitedEndpoint], although it could
// have picked. Backends seldom return at the same moment, and the first would otherwise take every user. If so, it puts
// the client on hold again.
func holdsForOwnEndpoint(l *Lease, own, picked *Endpoint) bool {
	if own == nil || picked == nil || own.id == picked.id {
		return false
	}
	if hadFailedEarlier := picked.downSince.Load()-own.downSince.Load() > int64(defaultProbeInterval); hadFailedEarlier {
		return false // Its users were moving before this outage began, and it is unlikely to end with it.
	}
	l.retry.err, l.retry.isOnHold, l.retry.throttledAt = l.noEndpoint(), true, own
	return true
}

// countAsHeld starts the hold of a new, pinned client that is about to wait because every endpoint refuses connections,
// and that accepts only healthy ones. Such a client waits without [Admission.putOnHold].
func (p *Pool) countAsHeld(l *Lease) {
	r := l.retry
	if !l.healthyOnly || l.pin == 0 || r.isHandover || r.wasOnHold() || p.o.RetryDuration == 0 {
		return
	}
	if l.Admission().isRefusedEverywhere(true) {
		r.holdUntil = runclock.Now().Add(p.o.RetryDuration)
	}
}

// moveTime is how long a client that has waited in vain for its own endpoint may wait for another one, at least.
const moveTime = 5 * time.Second

// endHoldsForOwnEndpoints returns the clients whose own endpoint has not come back in time to the ordinary lanes, where
// they get another endpoint rather than time out. The caller must hold q.mu.
func (q *waitQueue) endHoldsForOwnEndpoints() {
	held := &q.lanes[onHoldLane]
	for at := held.waiters.Front(); at != nil && runclock.Until(waiterAt(at).deadline()) <= 0; {
		w := waiterAt(at)
		at = at.Next()
		if r := w.lease.retry; r.throttledAt != nil {
			held.remove(w)
			r.isOnHold, r.throttledAt = false, nil
			if runclock.Until(r.deadline) < moveTime {
				r.deadline = runclock.Now().Add(moveTime)
			}
			q.laneOf(&w.lease).insert(w)
		}
	}
}

// hasNoRoomOnHold reports whether w must fail because maxOnHold clients already wait for a backend to come back. If so,
// it sets w's error. The caller must hold q.mu.
func (q *waitQueue) hasNoRoomOnHold(w *waiter) bool {
	if !w.lease.retry.isOnHold || q.lanes[onHoldLane].waiters.Len() < maxOnHold {
		return false
	}
	w.err = w.lease.retry.err
	return true
}
