package upstream

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A server often listens before it is ready, and only its clients can tell. One rule decides what it gets meanwhile:
//
//   - An endpoint has its full share until clients fail there in a row. New clients then avoid it for pauseFactor times
//     as long as it has been failing, and one success ends that.
//   - Its return counts as such a failure if it has only just returned before, or if the gateway cannot read its replies.
//   - It yields to a standby or a backup only for the longest pause, and only if it has served nobody since its return.
//
// The rule only ranks endpoints. It marks none down, moves no sticky client, and rejects nobody.

const (
	// pauseFactor makes the pauses grow so fast that five seconds of errors cost three or four clients. It is small
	// enough that two stray errors cost a healthy endpoint only eight turns.
	pauseFactor = 8
	// maxPause is how late a client may find that an endpoint works again. An endpoint that never does fails one
	// client in that time.
	maxPause = 5 * time.Second
	// maxDoubts is the most WebSockets that an endpoint must accept before its early closes are forgotten. A server may
	// accept several before it closes the first.
	maxDoubts = 8
	// stableTime is how long an endpoint counts as having just returned. A server that fails again within it is in a
	// crash loop.
	stableTime = time.Minute
	// stormTime is how long the endpoints get to follow the first that returns from an outage of all. Every client
	// reconnects within that time, and a long-lived one stays where it lands.
	stormTime = 2 * time.Second
)

// A streak is a run of failures at one endpoint. Times are in monotonic nanoseconds. Concurrent updates may leave it
// inexact until the next success.
type streak struct {
	since         atomic.Int64 // when the first client failed; 0 if there is no streak
	failedAt      atomic.Int64 // when the latest client failed; 0 after a success
	unprovenUntil atomic.Int64 // set by a return, and cleared with the streak
	doubts        atomic.Int32 // how many accepted WebSockets it takes to end the streak, if more than one
	cause         atomicEnum[cause]
}

// A standing holds the streaks of an endpoint. A server may serve its pages and fail its WebSockets, so each kind of
// client has its own.
type standing struct {
	requests, connections streak
	returnedAt            atomic.Int64 // when the endpoint last returned from an outage; 0 if that is forgotten
}

func (s *standing) streakOf(l *Lease) *streak {
	if l.isLongLived() {
		return &s.connections
	}
	return &s.requests
}

// isLongLived reports whether l is for a WebSocket or another connection that lasts, rather than for an HTTP request.
func (l *Lease) isLongLived() bool {
	if l.retry == nil {
		return l.framed
	}
	return !l.retry.isRequest && !l.retry.isSubrequest && (l.framed || l.retry.isHandshake)
}

func (s *streak) clear() {
	s.failedAt.Store(0)
	s.since.Store(0)
	s.doubts.Store(0)
	s.unprovenUntil.Store(0)
}

// add records a failure. A new streak begins at since.
func (s *streak) add(c cause, since int64) {
	s.since.CompareAndSwap(0, since)
	s.failedAt.Store(monotonic.Now())
	s.cause.store(c)
}

// pause returns how long after the latest failure clients avoid the endpoint.
func (s *streak) pause() time.Duration {
	failedAt := s.failedAt.Load()
	return min(pauseFactor*time.Duration(max(failedAt-cmp.Or(s.since.Load(), failedAt), 0)), maxPause)
}

// pauseLeft returns the rest of the pause, or a negative time if that is over.
func (s *streak) pauseLeft() time.Duration {
	return s.pause() - time.Duration(monotonic.Now()-s.failedAt.Load())
}

func (s *streak) isUnproven() bool { return monotonic.Now() < s.unprovenUntil.Load() }

// yieldsToStandby reports whether the endpoint has failed all clients since its recent return, and for longer than one
// client's burst of errors takes.
func (s *streak) yieldsToStandby() bool { return s.isUnproven() && s.pause() == maxPause }

// isAvoided reports whether new clients of p avoid the streak's endpoint. While all endpoints fail, and just after,
// each is tried as often as one that refuses connections is probed, or the first to recover would get every client.
func (s *streak) isAvoided(p *Pool) bool {
	failedAt := s.failedAt.Load()
	return failedAt != 0 && s.pauseLeft() > 0 &&
		(monotonic.Now() >= p.stormUntil.Load() || monotonic.Now()-failedAt < int64(fastInterval))
}

// succeed records that e has served a client. isTentative is true for a WebSocket, which e may still close at once.
func (s *streak) succeed(e *Endpoint, isTentative bool) {
	if s.since.Load() == 0 && s.doubts.Load() == 0 {
		return
	}
	s.detectStorm(e)
	s.failedAt.Store(0)
	if !isTentative || s.doubts.Add(-1) <= 0 {
		s.clear()
	}
}

// fail records that the client of l has failed. A sticky client does not count: it would go on failing during the
// pause, and so could keep all new clients away.
func (s *streak) fail(l *Lease, c cause) {
	if !l.IsSticky() {
		s.add(c, monotonic.Now())
		s.detectStorm(l.endpoint)
	}
}

// ClosedEarly records that the backend has closed the client's WebSocket with an error, just after accepting it.
func (l *Lease) ClosedEarly() {
	s := &l.endpoint.connections
	s.doubts.Store(min(s.doubts.Load()+2, maxDoubts)) // one takes back the success of its 101
	s.fail(l, earlyClose)
}

// detectStorm begins or prolongs a storm if no other endpoint does better than e. A short run of failures, as one
// client can provoke, makes a short storm.
func (s *streak) detectStorm(e *Endpoint) {
	if length := min(s.pause(), stormTime); length > 0 {
		p := e.Backend.pool
		if until := monotonic.Now() + int64(min(length, s.waitForRelief(e, s.isUnproven()))); until > p.stormUntil.Load() {
			p.stormUntil.Store(until)
		}
	}
}

// waitForRelief returns how long it takes until an endpoint that could take the clients of e is no longer avoided. It
// is not positive if there is one now.
func (s *streak) waitForRelief(e *Endpoint, countsStandbys bool) time.Duration {
	p, wait := e.Backend.pool.active.Load(), maxPause
	for _, other := range p.Endpoints() {
		isPeer := p.o.Policy != InOrder && (other.Backend.weight > 0 || e.Backend.weight == 0)
		if other.endpointState == e.endpointState || !takesClients(other) || !isPeer && !countsStandbys {
			continue
		}
		theirs := &other.requests
		if s == &e.connections {
			theirs = &other.connections
		}
		if wait = min(wait, theirs.pauseLeft()); wait <= 0 {
			break
		}
	}
	return wait
}

// noteReturn records that e is about to be marked up after an outage that a probe has confirmed. Anything less is no
// restart: a server that is shutting down may reject a client, pass a probe, and only then stop.
func (e *Endpoint) noteReturn(p *Pool) {
	now, downSince := monotonic.Now(), e.downSince.Load()
	previous := e.returnedAt.Swap(now)
	for _, s := range []*streak{&e.requests, &e.connections} {
		s.clear()
		if downSince-previous < int64(stableTime) {
			s.add(crashLoop, previous)
		} else if e.Backend.Opaque && !p.o.ActiveChecks { // a Redis that is loading its data listens, and rejects each command
			s.add(opaqueReturn, downSince)
		}
		s.doubts.Store(2) // the first 101 proves nothing
		s.unprovenUntil.Store(now + int64(stableTime))
	}
}

// isInCrashLoop reports whether clients avoid the endpoint for a crash loop, so that only probes can see its next crash.
func (s *standing) isInCrashLoop() bool {
	return s.connections.cause.load() == crashLoop && s.connections.pauseLeft() > 0
}

// forgive forgets the failures and the outage of e, because an operator has put it back into rotation.
func (e *Endpoint) forgive() {
	e.requests.clear()
	e.connections.clear()
	e.returnedAt.Store(0)
	e.downSince.Store(monotonic.Now())
}

// awaitsOtherEndpoints reports whether a long-lived client that has waited through an outage of all endpoints should
// go on waiting, because only some are back. It does not risk the client's deadline.
func (a Admission) awaitsOtherEndpoints(policy Policy) bool {
	l, r := a.lease, a.lease.retry
	hasWaited := r.wasOnHold() || l.healthyOnly && a.HasWaited()
	if !hasWaited || policy == InOrder || policy == Hash || !l.isLongLived() {
		return false
	}
	isInStorm := monotonic.Now()-l.pool.health.outageEnded.Load() < int64(stormTime)
	hasTime := max(runclock.Until(r.deadline), runclock.Until(r.holdUntil)) > resolveInterval // the queue's timer fires that often
	return isInStorm && hasTime && slices.ContainsFunc(l.pool.Endpoints(), func(e *Endpoint) bool {
		return e.isDown() && e.Backend.weight > 0 && !e.Drained() && !e.isUnused.Load()
	})
}
