package upstream

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"sync"
	"syscall"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/checked"
)

// A retryState holds a client's failed connection attempts and its waits, until an attempt succeeds.
type retryState struct {
	failed  Set   // endpoints that have failed, and may be tried again after a wait
	skipped Set   // endpoints that are never tried again
	err     error // the error of the latest attempt

	bound      *Endpoint // the only endpoint to use, if set by Lease.Bind
	promisedTo *waiter   // the queued client for which this connection is being closed; see Lease.PromiseSlot

	received      []*Endpoint // endpoints that may have received the request
	relayFailures int
	redials       int  // the number of refused connections that were dialed again
	wasLost       bool // a connection that the server closed has already been redialed once

	admissionState
}

// retryPool recycles retry states, since every WebSocket handshake needs one for a moment.
var retryPool = sync.Pool{New: func() any { return new(retryState) }}

// retryState returns l.retry, which it allocates on first use.
func (l *Lease) retryState() *retryState {
	if l.retry == nil {
		l.retry = retryPool.Get().(*retryState)
	}
	return l.retry
}

// recycle clears r, which may be nil, and keeps it for another client. No copy of its lease may be used afterwards.
func (r *retryState) recycle() {
	if r == nil {
		return
	}
	*r = retryState{}
	if checked.Enabled {
		checked.Hold(r)
	} else {
		retryPool.Put(r)
	}
}

// reset clears the failed attempts and the waits, and keeps only the [requestState].
func (r *retryState) reset() {
	*r = retryState{admissionState: admissionState{requestState: r.requestState}}
}

func (r *retryState) hasFailed(e *Endpoint) bool { return r != nil && r.failed.Has(e) }

func (r *retryState) hasSkipped(e *Endpoint) bool { return r != nil && r.skipped.Has(e) }

func (r *retryState) hasAttempted() bool {
	if r == nil {
		return false
	}
	return r.err != nil || r.relayFailures > 0
}

// Err returns why the lease has no connection: the error of its latest attempt or of its wait, or nil.
func (l *Lease) Err() error {
	if l.retry == nil {
		return nil
	}
	return l.retry.err
}

// Fail records a failed connect to the leased endpoint, marks the endpoint down and releases the slot. If this machine
// has run out of ports or file descriptors, or the endpoint is only overloaded, the endpoint stays up and a sticky
// client does not move to another.
func (l *Lease) Fail(err error) {
	if errors.Is(err, ErrRelay) {
		l.failRelay(err)
		return
	}
	l.endpoint.refused(err, l.isInView())
	l.countInView(func(s *Stats) { s.Refused(err) })
	r := l.retryState()
	switch exhausted, overloaded := outage.Exhausted(err), l.pool.isOverloaded(l.endpoint, err); {
	case exhausted && l.IsSticky():
		r.skipped = SetOf(l.pool.current().candidates)
	case exhausted:
		r.skipped.add(l.endpoint)
	case overloaded && l.IsSticky():
		if r.err != nil { // a sticky client gets one retry at its own endpoint, and then fails
			r.failed = SetOf(l.pool.current().candidates)
		}
	case overloaded:
		r.failed.add(l.endpoint)
	default:
		if !l.pool.suspectAfterDrop(l, err) {
			l.endpoint.suspectedUntil.Store(0)
		}
		if !r.staysWith(l.endpoint) {
			r.failed.add(l.endpoint)
		}
		l.endpoint.lastConnect.store(connectResultOf(err))
		event := connectionFailed
		if l.endpoint.isIn(r.received) {
			event = clientDeclined
		}
		l.pool.lookUpAgain(l.endpoint)
		l.pool.health.markDown(l.endpoint, event, 0)
	}
	r.err = err
	l.Admission().endAttempt(failed)
	l.Release()
}

// Skip records that the leased endpoint has rejected this client with err. It releases the endpoint and excludes it
// from the client's retries. The endpoint stays up.
func (l *Lease) Skip(err error) {
	r := l.retryState()
	r.skipped.add(l.endpoint)
	r.err = err
	l.rejected = true
	l.noteReceived()
	l.Release()
}

// MarkStopping marks the endpoint down because it has announced its shutdown. It may still accept connections, so it is
// not probed at once.
func (l *Lease) MarkStopping() {
	l.endpoint.suspectedUntil.Store(0)
	l.pool.health.markDown(l.endpoint, clientDeclined, minBackoff)
}

// CountUnserved counts a rejected client in the backend's outage log. err is the error of Acquire or Wait that caused
// the rejection.
func (l *Lease) CountUnserved(err error) {
	switch {
	case errors.Is(err, ErrDrained), errors.Is(err, ErrUnhealthy): // the operator has configured these rejections, so they are no outage
	case l.endpoint != nil:
		l.endpoint.Failed(err, 1)
	case errors.Is(err, outage.ErrUnknownName):
		for _, b := range l.pool.backends {
			b.Failed(err, 1)
		}
	default:
		l.pool.backends[0].Failed(err, 1)
	}
}

// Behind a virtual IP, such as the ClusterIP of a Kubernetes Service, each connection may reach a different server, and
// a server that has stopped still gets connections for a moment. With Options.Redials, an endpoint is therefore marked
// down only after that many further connections have been refused too.

// MayBeVirtualIP reports whether a new connection to the same endpoint may reach another server.
func (p *Pool) MayBeVirtualIP() bool { return p.o.Redials > 0 }

// takeRedial reports whether l should dial the same endpoint again after its dial has failed with err. If so, it counts
// the redial.
func (l *Lease) takeRedial(f Failure, err error) bool {
	e := l.endpoint
	if !l.pool.MayBeVirtualIP() || e.IsRelayed() || e.lastConnect.load() == refused { // do not redial an endpoint that is known to refuse connections
		return false
	}
	switch r := l.retryState(); {
	case errors.Is(err, syscall.ECONNREFUSED):
		r.redials++
		if r.redials <= l.pool.o.Redials {
			return true
		}
		r.redials = 0
	case isLost(err) && !r.wasLost && !r.hasAttempted() && len(l.pool.Endpoints()) == 1:
		// Redial the pool's only endpoint after it has closed the connection. Do so only once, because the server may
		// have received the handshake.
		r.wasLost = true
		e.Dropped()
		if f == HandshakeFailed {
			l.noteReceived()
		}
		return true
	}
	return false
}

// isLost reports whether err means that the server has closed or reset an established TCP connection.
func isLost(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// withRedials wraps probe so that it is retried up to n times if its connection is refused.
func withRedials(probe ProbeFunc, n int) ProbeFunc {
	return func(ctx context.Context, addr netip.AddrPort) error {
		err := probe(ctx, addr)
		for i := 0; i < n && errors.Is(err, syscall.ECONNREFUSED) && ctx.Err() == nil; i++ {
			if next := probe(ctx, addr); next == nil || ctx.Err() == nil { // if the retry runs out of time, report the refusal instead
				err = next
			}
		}
		return err
	}
}
