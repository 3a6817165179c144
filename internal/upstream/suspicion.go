package upstream

import (
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// Marking an endpoint down is easily undone, but moving a sticky session is not. So a timeout is weaker evidence of a
// failure than a refused connection:
//
//   - A timeout is ignored while other clients connect to the endpoint, since it only shows a full listen queue.
//   - An endpoint that has been silent for less than the connect timeout is only suspected. It is down, but keeps its
//     sticky clients.
//   - A sticky client that has timed out does not move to an endpoint whose connects time out too.
//
// A connection that the server closes without a response is weak evidence too. Its endpoint is suspected until a probe
// has decided. The sticky client waits for that probe, and then tries again or moves.

// A reachability records the results of recent connects to an endpoint. Times are in monotonic nanoseconds.
type reachability struct {
	connectedAt    atomic.Int64 // when a new connection last succeeded
	suspectedUntil atomic.Int64 // until when the endpoint keeps its sticky clients although it is down
	droppedTwiceAt atomic.Int64 // when the server last dropped the same client for a second time
	lastConnect    atomicEnum[connectResult]
}

// SetConnectTimeout tells the pool the connect timeout of its clients, which is how long a silent endpoint keeps its
// sticky clients. It must be called before the pool is used.
func (p *Pool) SetConnectTimeout(d time.Duration) { p.connectTimeout = d }

func (r *reachability) noteConnected() {
	r.connectedAt.Store(monotonic.Now())
	r.lastConnect.store(accepted)
}

func (r *reachability) connectedWithin(d time.Duration) bool {
	return monotonic.Now()-r.connectedAt.Load() < int64(d)
}

// suspect starts a grace period for e, which is about to be marked down. Its sticky clients stay with it until one
// connect timeout after began.
func (p *Pool) suspect(e *Endpoint, began time.Time) {
	if !e.isDown() {
		e.suspectedUntil.Store(monotonic.Nanos(began.Add(p.connectTimeout)))
	}
}

// A drop is a client's record of a connection that a suspected endpoint has closed without a response.
type drop struct {
	endpoint uint64 // the endpoint's ID; 0 if there was no drop
	stays    bool   // the client is sticky, and tries the endpoint again if that passes its probe
}

// suspectAfterDrop reports whether err, with which the dial of l has failed, is only a dropped connection, so that the
// endpoint keeps its sticky clients. If the endpoint has dropped a retry too, and has served no client since, then l
// itself moves on: a server that passes its probes may still drop every handshake.
func (p *Pool) suspectAfterDrop(l *Lease, err error) bool {
	e, r := l.endpoint, l.retry
	isSecond := r.drop.endpoint == e.id
	r.drop = drop{}
	if !isLost(err) || !p.hasStickyClients() || e.Backend.Opaque || e.IsRelayed() || len(p.Endpoints()) < 2 {
		return false
	}
	if p.suspect(e, time.Now()); e.hasFailed() || e.state.load().isConfirmed() {
		return false
	}
	if isSecond {
		e.droppedTwiceAt.Store(monotonic.Now())
	}
	dropsAll := isSecond || e.droppedTwiceAt.Load() > e.connectedAt.Load()
	r.drop = drop{endpoint: e.id, stays: !dropsAll && (l.pin == e.id || l.policy() == Hash)}
	return true
}

func (r *retryState) staysWith(e *Endpoint) bool {
	return r != nil && r.drop == drop{endpoint: e.id, stays: true}
}

// awaitsProbeOf reports whether e has dropped the client, which waits until a probe has shown whether e works.
func (r *retryState) awaitsProbeOf(e *Endpoint) bool { return r.staysWith(e) && e.isDown() }

// hasGivenUpOn reports whether e has dropped the client, and no longer keeps it even if e is only suspected.
func (r *retryState) hasGivenUpOn(e *Endpoint) bool {
	return r != nil && r.drop.endpoint == e.id && (!r.drop.stays || e.state.load().isConfirmed())
}

// hasFailed reports whether e is down, and the grace period in which it keeps its sticky clients is over. It reads the
// state twice, because markUp may change it and then clear the grace period between two reads.
func (e *Endpoint) hasFailed() bool {
	return e.isDown() && monotonic.Now() >= e.suspectedUntil.Load() && e.isDown()
}

// An endpoint that times out counts as only overloaded if another client has connected to it within the last
// 1/overloadDivisor of the connect timeout.
const overloadDivisor = 2

// isOverloaded reports whether err is a timeout at an endpoint to which other clients still connect. Only the second
// half of the timeout counts, since even a hung server's kernel accepts connections until its listen queue is full.
func (p *Pool) isOverloaded(e *Endpoint, err error) bool {
	return outage.ResultOf(err) == outage.Timeout && e.connectedWithin(p.connectTimeout/overloadDivisor) && !p.ShouldFailOver(e)
}

// timedOutUnderLoad reports whether a health probe, started at began, has timed out with err only because e is busy:
// clients have connected meanwhile, or the probe was waiting in a listen queue from which the server is still
// accepting.
func (e *Endpoint) timedOutUnderLoad(err error, began time.Time) bool {
	if isConnectTimeout(err) {
		return e.connectedWithin(time.Since(began))
	}
	if outage.ResultOf(err) != outage.Timeout {
		return false
	}
	return e.Pacing().Until.After(began) || e.pacer.IsQueued(time.Since(began))
}

// avoidsSilent reports whether the client is sticky, its connect has timed out, and connects to e time out too.
// Moving its session there would gain nothing.
func (c *picker) avoidsSilent(e *Endpoint) bool {
	l := &c.lease
	if l.retry == nil || !l.IsSticky() {
		return false
	}
	return e.lastConnect.load() == unanswered && isConnectTimeout(l.retry.err) && !e.isSuspected()
}

// isSuspected reports whether e is down, but still keeps its sticky clients.
func (e *Endpoint) isSuspected() bool {
	return !e.hasFailed() && e.isDown()
}

// isDialError reports whether a probe has failed in its TCP connect.
func isDialError(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// isConnectTimeout reports whether err is a timeout of the TCP connect of a client or a probe.
func isConnectTimeout(err error) bool {
	if outage.ResultOf(err) != outage.Timeout {
		return false
	}
	return isDialError(err) || isConnectError(err)
}
