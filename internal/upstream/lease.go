package upstream

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// ErrBusy is returned by [Lease.Acquire] when the client should wait for an endpoint.
var ErrBusy = errors.New("no endpoint is free")

// ErrDrained is the error of a client that comes while all backends are drained.
const ErrDrained = outage.Unavailable("all backends are drained")

// A Lease is one client's claim on an endpoint: a place in the wait queue, then a slot that counts against the
// endpoint's limits, and a connection that counts in the backend's gauge. [Lease.Release] gives up whichever of these it
// holds. Its [Admission] decides when the client may proceed. A lease belongs to one goroutine or event loop, and may be moved unless it is waiting.
type Lease struct {
	pool     *Pool
	endpoint *Endpoint   // the endpoint that was acquired last
	retry    *retryState // nil until an attempt fails or the client waits

	// These are the fields of the Request, stored inline to avoid padding.
	key, pin                        uint64
	newSession, healthyOnly, framed bool

	hasSlot    bool
	hasConn    bool
	lastResort bool // the endpoint was down when it was acquired
	dequeued   bool // the client has left the wait queue, and has yet to report to the queue whether its dial succeeded
	rejected   bool // an endpoint has rejected the client, and would do so again
}

// A retryState is what a lease remembers from its first attempt until one succeeds.
type retryState struct {
	failed  Set   // endpoints that have failed, and may be tried again after a wait
	skipped Set   // endpoints that are never tried again
	err     error // the error of the latest attempt

	bound      *Endpoint // the only endpoint to use, if set by Lease.Bind
	promisedTo *waiter   // the queued client for which this connection is being closed; see Lease.PromiseSlot

	received      []*Endpoint // endpoints that may have received the request
	relayFailures int
	redials       int  // the number of refused connections that were dialed again
	wasLost       bool // a connection that the server closed has been dialed again

	admissionState
}

// reset forgets all attempts and waits, and keeps only what lasts until the response.
func (r *retryState) reset() {
	*r = retryState{admissionState: admissionState{requestState: r.requestState}}
}

func (r *retryState) hasFailed(e *Endpoint) bool  { return r != nil && r.failed.Has(e) }
func (r *retryState) hasSkipped(e *Endpoint) bool { return r != nil && r.skipped.Has(e) }

func (r *retryState) hasAttempted() bool {
	if r == nil {
		return false
	}
	return r.err != nil || r.relayFailures > 0
}

func (l *Lease) retryState() *retryState {
	if l.retry == nil {
		l.retry = new(retryState)
	}
	return l.retry
}

// NewLease returns a lease for a client with the routing parameters r. It has no endpoint until [Lease.Acquire] picks one.
func (p *Pool) NewLease(r Request) Lease {
	return Lease{pool: p, key: r.Key, pin: r.Pin, newSession: r.NewSession, healthyOnly: r.HealthyOnly, framed: r.Framed}
}

// Request returns the client's routing parameters, such as its hash key and the endpoint of its sticky session.
func (l *Lease) Request() Request {
	return Request{Key: l.key, Pin: l.pin, NewSession: l.newSession, HealthyOnly: l.healthyOnly, Framed: l.framed}
}

// AllowDown clears Request.HealthyOnly, so that later attempts may use endpoints that are down.
func (l *Lease) AllowDown() { l.healthyOnly = false }

// Endpoint returns the endpoint that was acquired last, even after its release, or nil.
func (l *Lease) Endpoint() *Endpoint { return l.endpoint }

// Backend returns the backend that was last picked for the client. It panics if none has been.
func (l *Lease) Backend() *Backend { return l.endpoint.Backend }

// Err returns why the lease has no connection: the error of its latest attempt or of its wait, or nil.
func (l *Lease) Err() error {
	if l.retry == nil {
		return nil
	}
	return l.retry.err
}

// Acquire releases what the lease holds, and takes a slot on the best endpoint that it has not tried. The error is
// [ErrBusy] if the client should [Admission.Wait]. Any other error is final, and is that of the last attempt if there was one.
func (l *Lease) Acquire() error {
	l.Release()
	l.pool.health.noteClient()
	if l.retry.hasAttempted() && !l.followReload() {
		return ErrBusy
	}
	if l.pool.queue.isHeld.Load() {
		return ErrBusy
	}
	if l.pool.o.Rate > 0 { // time may have freed a slot under the rate limit, and waiting clients get it first
		l.pool.queue.dispatch()
	}
	return l.takeSlot()
}

func (l *Lease) policy() Policy {
	switch policy := l.pool.o.Policy; {
	case policy == Hash && l.newSession:
		return LeastConnections
	case policy == RoundRobin && l.needsOwnRound():
		return longLivedRoundRobin
	default:
		return policy
	}
}

// takeSlot picks an endpoint and reserves a slot there, without regard to the wait queue. The lease must hold nothing.
func (l *Lease) takeSlot() error {
	a := l.Admission()
	if r := l.retry; r != nil {
		r.isOnHold = false
		if r.bound != nil {
			return l.takeBoundSlot()
		}
	}
	if e := a.keptEndpoint(); e != nil {
		return a.takeKeptSlot(e)
	}
	p, policy := l.pool, l.policy()
	for {
		awaitedLookup := p.awaitsLookup.Load()
		c, shouldWait := p.pickOrRelay(l, policy)
		switch {
		case shouldWait && policy == InOrder:
			a.waitInOrder(c.endpoint)
			return ErrBusy
		case shouldWait, c.endpoint == nil && (a.putOnHold() || a.waitsForLookup()):
			return ErrBusy
		case c.endpoint == nil && awaitedLookup && !p.awaitsLookup.Load(): // a DNS lookup has finished during the pick
			continue
		case c.endpoint == nil:
			l.retryState().err = l.noEndpoint()
			return l.retry.err
		case !c.endpoint.reserve(l):
			continue
		case c.isPinned(): // it takes no turn from new clients
			if c.endpoint.Drained() {
				c.endpoint.pinnedRequests.Add(1)
			}
		case policy == LeastConnections:
			c.endpoint.streakOf(l).notePick(&p.picks)
			advanceTurn(&c.endpoint.turn, &p.round, c.weight)
		case policy == RoundRobin:
			advanceTurn(&c.endpoint.turn, &p.round, c.weight)
			if c.weight < c.endpoint.Backend.weight {
				p.noteSlowTurn(c.endpoint)
			}
		case policy == longLivedRoundRobin:
			advanceTurn(&c.endpoint.longLivedTurn, &p.longLivedRound, c.weight)
		}
		l.holdSlot(c.endpoint)
		return nil
	}
}

// holdSlot makes e the endpoint of l. The caller has already counted l against e's connection limit.
func (l *Lease) holdSlot(e *Endpoint) {
	e.rerank()
	l.endpoint, l.hasSlot, l.lastResort = e, true, e.isDown()
	if l.retry != nil {
		l.retry.chosen = nil
	}
}

func (l *Lease) noEndpoint() error {
	endpoints := l.pool.Endpoints()
	switch {
	case l.Err() != nil:
		return l.Err()
	case len(endpoints) == 0:
		return outage.ErrUnknownName
	case slices.ContainsFunc(endpoints, func(e *Endpoint) bool { return !e.Drained() && !l.pool.refuses(e) }):
		return outage.ErrNoneFree // the remaining endpoints are both down and full
	case slices.ContainsFunc(endpoints, func(e *Endpoint) bool { return !e.Drained() }):
		return ErrUnhealthy
	}
	return ErrDrained
}

// AcquireAvoiding is like Acquire, but picks e only if there is no other endpoint. It is for resending a request that
// failed at e, which may be nil.
func (l *Lease) AcquireAvoiding(e *Endpoint) error {
	if e != nil {
		l.retryState().skipped = SetOf([]*Endpoint{e})
		err := l.Acquire()
		if err == nil || errors.Is(err, ErrBusy) {
			return err
		}
		l.retry.reset()
	}
	return l.Acquire()
}

// AcquireAt releases what the lease holds, and takes a slot at e regardless of its health and limits.
func (l *Lease) AcquireAt(e *Endpoint) {
	l.Release()
	l.takeSlotAt(e)
}

func (l *Lease) takeSlotAt(e *Endpoint) {
	e.addLeases(l.slot())
	l.endpoint, l.hasSlot, l.lastResort = e, true, false
}

// Connected records that the endpoint was reached, and how long that took.
func (l *Lease) Connected(elapsed time.Duration) {
	l.endpoint.noteConnected()
	l.endpoint.pacer.Served(elapsed)
	l.endpoint.connected(elapsed, l.isInView())
	l.countInView(func(s *Stats) { s.Connected(elapsed) })
	if l.lastResort && !l.endpoint.IsRelayed() {
		l.pool.onLastResort(l.endpoint)
	}
	l.holdConn()
}

// Restore attaches the lease to a connection that has survived a binary upgrade, and counts it at the address addr of the
// backend uri. It ignores health and limits.
func (l *Lease) Restore(uri string, addr netip.AddrPort) {
	l.restoreAt(l.pool.lookupInherited(uri, addr))
}

func (l *Lease) restoreAt(e *Endpoint) {
	l.AcquireAt(e)
	l.endpoint.opened()
	l.countInView((*Stats).Opened)
	l.holdConn()
}

// Reuse takes over the connection of an idle lease on the same endpoint.
func (l *Lease) Reuse(idle *Lease) {
	idle.hasConn = false
	l.holdConn()
}

func (l *Lease) holdConn() {
	l.Admission().cancelPlace()
	r := l.retry
	l.hasConn, l.retry = true, nil
	if r != nil && r.isNeededUntilResponse(l.rejected) {
		skipped := r.skipped
		r.reset()
		l.retry = r
		if l.rejected {
			r.skipped = skipped
		}
	}
	l.Admission().endAttempt(succeeded)
}

// Fail records that the endpoint could not be connected, marks it down and releases the slot. If the cause is that this
// machine has run out of ports or files, or that the endpoint is overloaded, it stays up, and a sticky client does not move
// to another.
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
		r.failed.add(l.endpoint)
		l.endpoint.suspectedUntil.Store(0)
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

// Skip releases the endpoint and rules it out for this client, whom it has rejected with err. The endpoint stays up.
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

// Idle releases the slot but keeps the connection, as for HTTP keep-alive. Another lease may [Lease.Reuse] it.
func (l *Lease) Idle() {
	if !l.hasSlot {
		return
	}
	l.hasSlot = false
	l.endpoint.addLeases(-l.slot())
	l.Admission().endHandshake()
	l.Admission().endAttempt(abandoned)
	if l.pool.o.Maximum > 0 || !l.pool.IsActive() { // without a maximum, no client waits for a slot
		l.pool.queue.dispatch()
	}
	l.endPromise()
}

// Detach resets a connected lease, and returns a function to call when its connection closes. Unlike the lease, that
// function does not keep the pool in memory after a reload. The lease must not belong to a [View].
func (l *Lease) Detach() (ended func()) {
	l.Idle()
	address, backend := l.endpoint.stats, l.Backend().Stats
	*l = Lease{}
	return func() {
		address.Ended()
		backend.Ended()
	}
}

// Release leaves the wait queue, frees the slot and counts the connection as closed. It may be called any number of times,
// and on the zero Lease.
func (l *Lease) Release() {
	if l.Admission().IsWaiting() {
		l.pool.queue.cancel(l.retry.waiter)
		l.retry.waiter = nil
	}
	if l.hasConn {
		l.hasConn = false
		l.endpoint.ended()
		l.countInView((*Stats).Ended)
	}
	l.Admission().cancelPlace()
	l.Idle()
}

// CountUnserved counts a rejected client in the backend's outage log. err is the error of Acquire or Wait that caused the
// rejection.
func (l *Lease) CountUnserved(err error) {
	switch {
	case errors.Is(err, ErrDrained), errors.Is(err, ErrUnhealthy): // the operator has asked for these refusals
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
