package upstream

import (
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// This file handles the status codes of backend responses, and decides when a request is resent. Any client can
// provoke a 5xx, so it marks an endpoint down only during the trial after an early recovery; see slowstart.go.

// Responded records the status of the final response to the request or handshake of l.
func (l *Lease) Responded(status int) {
	l.pool.judgeComeback(l.endpoint, status)
	l.endpoint.streakOf(l).record(status, &l.pool.picks)
	if status != http.StatusSwitchingProtocols || l.Admission().isHandshake() { // skip the 101 that only stands for a TCP backend's connect
		l.pool.queue.noteResponse(&l.endpoint.pacer)
	}
	isAuthorized := l.Admission().isSubrequest() && status/100 == 2
	isAccepted := status == http.StatusSwitchingProtocols || isAuthorized
	if h := l.Admission().handshake(); h != nil {
		h.RecordResponse(isAccepted)
		l.Admission().endHandshake()
	}
	if isAccepted { // free the retry state, which a long-lived connection does not need
		l.Admission().cancelReservation()
		l.retry.recycle()
		l.retry = nil
	}
}

// RetryElsewhere reports whether a request should be retried at another endpoint because status is in
// Options.RetryStatus. If so, it releases the lease, and the caller must start a new attempt. A request is resent at most
// once, which the caller must check. Sticky clients are never moved.
func (l *Lease) RetryElsewhere(status int) bool {
	isAlternative := func(e *Endpoint) bool {
		return !e.isSameServer(l.endpoint) && !e.isDown() && !e.Drained() && !l.retry.hasSkipped(e)
	}
	if !slices.Contains(l.pool.o.RetryStatus, status) || l.IsSticky() || l.endpoint.IsRelayed() || !slices.ContainsFunc(l.pool.Endpoints(), isAlternative) {
		return false
	}
	l.Skip(outage.ErrRetried)
	return true
}

// An errorStreak counts an endpoint's consecutive 5xx responses. It keeps [LeastConnections] from favoring an endpoint
// that has few leases only because it fails at once. After two such responses, the endpoint is skipped for one round
// (as many picks as the pool has endpoints) after each of its clients. Each further error adds a round, and any other
// response resets the count.
type errorStreak struct {
	errors   atomic.Uint64
	lastPick atomic.Uint64 // the value of State.picks at the endpoint's latest pick or error
}

const (
	// maxSkippedRounds caps how long an endpoint is skipped for its 5xx responses. It must keep getting some requests,
	// since only those can show that it has recovered.
	maxSkippedRounds = 16
	// failingPenalty is added to the score of an endpoint that is skipped for its 5xx responses. If all endpoints get
	// the penalty, their order is unchanged.
	failingPenalty = 1 << 40
)

// streakOf returns e's count of consecutive 5xx responses to handshakes or to plain requests, whichever l is for. A
// server may serve its pages, and fail its WebSockets.
func (e *Endpoint) streakOf(l *Lease) *errorStreak {
	if l.Admission().isHandshake() && !l.Admission().isSubrequest() {
		return &e.handshakeErrors
	}
	return &e.requestErrors
}

func (s *errorStreak) record(status int, picks *atomic.Uint64) {
	if status >= http.StatusInternalServerError {
		s.errors.Add(1)
		s.lastPick.Store(picks.Load())
	} else if s.errors.Load() > 0 {
		s.errors.Store(0)
	}
}

func (s *errorStreak) notePick(picks *atomic.Uint64) {
	pick := picks.Add(1)
	if s.errors.Load() > 0 {
		s.lastPick.Store(pick)
	}
}

func (s *errorStreak) isSkipped(p *Pool) bool {
	n, last := s.errors.Load(), s.lastPick.Load()
	return n > 1 && p.picks.Load()-last < min(n-1, maxSkippedRounds)*uint64(len(p.resolved.Load().endpoints))
}

// ResendsElsewhere reports whether a request that failed on a reused connection should be resent to a different
// endpoint. That is safer for the only resend, since the server may be shutting down. [InOrder] is exempt,
// because a closed idle connection is no reason to use a standby.
func (p *Pool) ResendsElsewhere() bool { return p.o.Policy != InOrder }
