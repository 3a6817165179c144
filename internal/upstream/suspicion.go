package upstream

import (
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// Marking an endpoint down is easily undone, but moving a session is not. So a timeout counts for less than a refusal:
//
//   - It counts for nothing while other clients connect to the endpoint, whose listen queue must be full.
//   - An endpoint that has been silent for less than the connect timeout is only suspected. It is down, but keeps its
//     sticky clients.
//   - A sticky client that has timed out does not move to an endpoint that does not answer either.

// A reachability is the evidence about an endpoint that these rules need. Times are in monotonic nanoseconds.
type reachability struct {
	connectedAt    atomic.Int64 // when a new connection last succeeded
	suspectedUntil atomic.Int64 // while it is down, it keeps its sticky clients until then
	unanswered     atomic.Bool  // the latest connect has timed out, or is a test that is still pending
	refusesAll     atomic.Bool  // it has refused all redials of a client, and has not worked since
}

// SetConnectTimeout tells a pool that no client uses yet how long its clients wait for a connection. Without it, an
// endpoint that is down has always failed.
func (p *Pool) SetConnectTimeout(d time.Duration) { p.connectTimeout = d }

func (r *reachability) noteConnected() {
	r.connectedAt.Store(monotonic.Now())
	r.unanswered.Store(false)
	r.refusesAll.Store(false)
}

func (r *reachability) connectedWithin(d time.Duration) bool {
	return monotonic.Now()-r.connectedAt.Load() < int64(d)
}

// suspect lets e, which is about to be marked down, keep its sticky clients until a connect that began at that time
// would have timed out.
func (p *Pool) suspect(e *Endpoint, began time.Time) {
	if !e.down.Load() {
		e.suspectedUntil.Store(monotonic.Nanos(began.Add(p.connectTimeout)))
	}
}

// hasFailed reports whether e is down, and not only suspected. It reads down twice, because markUp may clear the flag
// and then the suspicion between two reads.
func (e *Endpoint) hasFailed() bool {
	return e.down.Load() && monotonic.Now() >= e.suspectedUntil.Load() && e.down.Load()
}

// isOverloaded reports whether a client's attempt has timed out with err while other clients got through. Those of the
// first half of its wait may have filled the listen queue of a server that hangs.
func (p *Pool) isOverloaded(e *Endpoint, err error) bool {
	return outage.ResultOf(err) == outage.Timeout && e.connectedWithin(p.connectTimeout/2) && !p.IsReplaced(e)
}

// isCrowdedOut reports whether a probe that began at that time has timed out behind clients: it has failed to connect while
// they got through, or has stood in a listen queue that the backend is working off.
func (e *Endpoint) isCrowdedOut(err error, began time.Time) bool {
	if isConnectTimeout(err) {
		return e.connectedWithin(time.Since(began))
	}
	return outage.ResultOf(err) == outage.Timeout && (e.Pacing().Until.After(began) || e.pacer.IsQueued(time.Since(began)))
}

// avoidsSilent reports whether l is a sticky client that has timed out, and e is just as silent.
func (l *Lease) avoidsSilent(e *Endpoint) bool {
	return l.retry != nil && l.IsSticky() && e.unanswered.Load() && isConnectTimeout(l.retry.err) && (e.hasFailed() || !e.down.Load())
}

// isDialError reports whether a probe has failed in its TCP connect.
func isDialError(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// isConnectTimeout reports whether the TCP connect of a client or a probe has got no response.
func isConnectTimeout(err error) bool {
	return outage.ResultOf(err) == outage.Timeout && (isDialError(err) || isConnectError(err))
}
