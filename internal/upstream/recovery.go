package upstream

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A server often listens before it is ready, and only its clients can tell. One rule decides what it gets meanwhile:
//
//   - An endpoint that has returned gets clients at once, but if the first of them fail, new ones avoid it for a multiple of
//     the time that this has lasted, until it serves one. A crash loop counts as a long run of failures.
//   - It takes a long run for a standby or a backup to get those clients, or for LeastConnections to avoid it later on.
//   - A client that fails at a working endpoint too ends the pause, since that client may be the cause.
//
// The rule only ranks endpoints. It marks none down, moves no sticky client, and rejects nobody. Options.Unpaced turns it
// off.

const (
	// pauseFactor limits a pause to a multiple of how long the endpoint has been failing, so that a burst of errors
	// costs little. Five seconds of errors after a return cost three clients.
	pauseFactor = 10
	// maxPause is how late a client may find that an endpoint works again. An endpoint that never does fails one
	// client in that time.
	maxPause = 5 * time.Second
	// longRun is the number of failures in a row that one client seldom causes while nobody else is served.
	longRun = 8
	// proofTime is how long a WebSocket must last to count as served. A server that is not ready closes it sooner.
	proofTime = time.Second
	// stableTime is how long an endpoint counts as having just returned. A server that twice fails again within it is
	// in a crash loop. Once may be a rollback.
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
	failures      atomic.Int32 // up to longRun
	accepted      atomic.Int32 // the WebSockets since the return that have not failed
	cause         atomicEnum[cause]
}

// A standing holds the streaks of an endpoint. A server may serve its pages and fail its WebSockets, so each kind of
// client has its own.
type standing struct {
	requests, connections streak
	relapses              atomic.Int32 // the outages in a row that began within stableTime of a return
	returnedAt            atomic.Int64 // when the endpoint last returned from an outage; 0 if that is forgotten
	warmingSince          atomic.Int64 // when its slow start began; 0 if there is none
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

func (s *streak) restart() {
	s.failedAt.Store(0)
	s.since.Store(0)
	s.failures.Store(0)
}

func (s *streak) clear() {
	s.restart()
	s.accepted.Store(0)
	s.unprovenUntil.Store(0)
}

// add records n failures. A new streak begins at since.
func (s *streak) add(c cause, n int32, since int64) {
	s.since.CompareAndSwap(0, since)
	s.failedAt.Store(monotonic.Now())
	s.failures.Store(min(s.failures.Load()+n, longRun))
	s.cause.store(c)
}

// pause returns how long after the latest failure clients avoid the endpoint.
func (s *streak) pause() time.Duration {
	since := s.since.Load()
	if since == 0 || s.failures.Load() < longRun && !s.isUnproven() {
		return 0
	}
	return min(pauseFactor*time.Duration(max(s.failedAt.Load()-since, 0)), maxPause)
}

func (s *streak) isPaused() bool { return s.isPausedAt(monotonic.Now()) }

func (s *streak) isPausedAt(now int64) bool { return now-s.failedAt.Load() < int64(s.pause()) }

func (s *streak) isUnproven() bool { return monotonic.Now() < s.unprovenUntil.Load() }

// yieldsToStandby reports whether the endpoint has failed so many clients since its return that a standby is better.
func (s *streak) yieldsToStandby() bool {
	return s.isUnproven() && s.failures.Load() == longRun && s.pause() == maxPause
}

// isAvoided reports whether new clients of p avoid the streak's endpoint. While all endpoints fail, and just after,
// each is tried as often as one that refuses connections is probed, or the first to recover would get every client.
func (s *streak) isAvoided(p *Pool) bool {
	failedAt := s.failedAt.Load()
	return failedAt != 0 && !p.o.Unpaced && s.isPaused() && (p.o.Policy != RoundRobin || s.isUnproven()) &&
		(monotonic.Now() >= p.stormUntil.Load() || monotonic.Now()-failedAt < int64(fastInterval))
}

// succeed records that e has served a client. A WebSocket proves e only if it lasts for proofTime.
func (s *streak) succeed(e *Endpoint, isWebSocket bool) {
	if s.since.Load() == 0 && s.unprovenUntil.Load() == 0 {
		return
	}
	s.detectStorm(e)
	s.failedAt.Store(0)
	if !isWebSocket || !s.isUnproven() {
		s.clear()
	} else if s.accepted.Add(1) == 1 {
		s.unprovenUntil.Store(monotonic.Now() + int64(proofTime))
	}
}

// fail records that the client of l has failed. A sticky client does not count: it would go on failing during the pause,
// and so could keep all new clients away.
func (s *streak) fail(l *Lease, c cause) {
	if s.isUnproven() && c == earlyClose && s.accepted.Add(-1) == 0 {
		s.unprovenUntil.Store(monotonic.Now() + int64(stableTime))
	}
	if l.IsSticky() {
		return
	}
	hasWorked, isStandby := s.since.Load() == 0 && !s.isUnproven(), l.pool.o.Policy == InOrder || l.Backend().weight == 0
	s.add(c, 1, monotonic.Now())
	s.detectStorm(l.endpoint)
	if !hasWorked && !isStandby {
		return
	}
	for _, e := range l.pool.Endpoints() { // a client that fails here too may be the cause of another endpoint's pause
		switch theirs := s.counterpart(l.endpoint, e); {
		case theirs == s || theirs.failedAt.Load() == 0:
		case isStandby && theirs.yieldsToStandby():
			theirs.clear()
		case hasWorked && theirs.isPaused():
			theirs.restart()
		}
	}
}

// ClosedEarly records that the backend has closed the client's WebSocket with an error, just after accepting it.
func (l *Lease) ClosedEarly() { l.endpoint.connections.fail(l, earlyClose) }

// counterpart returns the streak of other for the same kind of client as s, which belongs to e.
func (s *streak) counterpart(e, other *Endpoint) *streak {
	if s == &e.connections {
		return &other.connections
	}
	return &other.requests
}

// detectStorm begins or prolongs a storm if no other endpoint does better than e. A short run of failures, as one
// client can provoke, makes a short storm. The test visits every endpoint, so it is skipped if it could prolong the storm
// by less than a hundredth.
func (s *streak) detectStorm(e *Endpoint) {
	const precision = 100 // a storm that ends a hundredth early changes no share
	length, until := int64(min(s.pause(), stormTime)), &e.Backend.pool.stormUntil
	if end := monotonic.Now() + length; length > 0 && end-until.Load() > length/precision && !s.hasRelief(e, s.isUnproven()) {
		until.Store(max(until.Load(), end))
	}
}

// hasRelief reports whether an endpoint that is in no pause could take the clients of e.
func (s *streak) hasRelief(e *Endpoint, countsStandbys bool) bool {
	p, now := e.Backend.pool.active.Load(), monotonic.Now()
	return e.hasOther(p.Endpoints(), func(other *Endpoint) bool {
		if s.counterpart(e, other).isPausedAt(now) {
			return false
		}
		isPeer := p.o.Policy != InOrder && (other.Backend.weight > 0 || e.Backend.weight == 0)
		return (isPeer || countsStandbys) && takesClients(other)
	})
}

// noteReturn records that e is about to be marked up after an outage that a probe has confirmed. Anything less is no
// restart: a server that is shutting down may reject a client, pass a probe, and only then stop.
func (e *Endpoint) noteReturn() {
	previous := e.returnedAt.Swap(monotonic.Now())
	if e.relapses.Add(1); e.downSince.Load()-previous >= int64(stableTime) {
		e.relapses.Store(0)
	}
	for _, s := range []*streak{&e.requests, &e.connections} {
		s.clear()
		s.unprovenUntil.Store(monotonic.Now() + int64(stableTime))
		if e.relapses.Load() >= 2 {
			s.add(crashLoop, longRun, previous)
		}
	}
}

// isInCrashLoop reports whether clients avoid the endpoint for a crash loop, so that only probes can see its next crash.
func (s *standing) isInCrashLoop() bool {
	return s.connections.cause.load() == crashLoop && s.connections.isPaused()
}

// forgive forgets the failures and the returns of e, because an operator has put it back into rotation.
func (e *Endpoint) forgive() {
	e.requests.clear()
	e.connections.clear()
	e.returnedAt.Store(0)
}

// awaitsOtherEndpoints reports whether a long-lived client that has waited through an outage of all endpoints should
// go on waiting, because picked is back and others that failed with it are not. It does not risk the client's deadline.
func (a Admission) awaitsOtherEndpoints(picked *Endpoint, policy Policy) bool {
	l, r := a.lease, a.lease.retry
	hasWaited := r.wasOnHold() || l.healthyOnly && a.HasWaited()
	if !hasWaited || l.pool.o.Unpaced || policy == InOrder || policy == Hash || !l.isLongLived() {
		return false
	}
	isInStorm := monotonic.Now()-l.pool.health.outageEnded.Load() < int64(stormTime)
	hasTime := max(runclock.Until(r.deadline), runclock.Until(r.holdUntil)) > resolveInterval // the queue's timer fires that often
	return isInStorm && hasTime && slices.ContainsFunc(l.pool.Endpoints(), func(e *Endpoint) bool {
		hadFailedEarlier := picked.downSince.Load()-e.downSince.Load() > int64(restartWindow)
		return e.isDown() && !hadFailedEarlier && e.Backend.weight > 0 && !e.Drained() && !e.isUnused.Load()
	})
}
