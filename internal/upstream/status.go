package upstream

import (
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// This file handles the status codes of backend responses, and decides when a request is resent. Any client can
// provoke a 5xx, so it never marks an endpoint down; see recovery.go.

// Responded records the status of the final response to the request or handshake of l.
func (l *Lease) Responded(status int) {
	if s := l.endpoint.streakOf(l); status >= http.StatusInternalServerError {
		s.fail(l, serverError)
	} else {
		s.succeed(l.endpoint, status == http.StatusSwitchingProtocols)
	}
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

// ResendsElsewhere reports whether a request that failed on a reused connection should be resent to a different
// endpoint. That is safer for the only resend, since the server may be shutting down. [InOrder] is exempt,
// because a closed idle connection is no reason to use a standby.
func (p *Pool) ResendsElsewhere() bool { return p.o.Policy != InOrder }
