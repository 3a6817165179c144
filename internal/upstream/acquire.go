package upstream

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// ErrBusy is returned by [Lease.Acquire] when no endpoint is free now, and the client should wait for one.
var ErrBusy = errors.New("no endpoint is free")

// ErrDrained is returned for a client that arrives while all backends are drained.
const ErrDrained = outage.Unavailable("all backends are drained")

// Acquire releases whatever the lease holds, and takes a connection slot on the best endpoint that the client has not
// tried. It returns [ErrBusy] if the client should queue with [Admission.Wait]. Any other error is final: it is the
// error of the last connection attempt, if there was one.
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

// AcquireContext is like Acquire, but blocks until an endpoint is free, the deadline passes or ctx is done.
func (l *Lease) AcquireContext(ctx context.Context, deadline time.Time) error {
	err := l.Acquire()
	for errors.Is(err, ErrBusy) { // a wait ends with this error if a reload has moved the client to another queue
		w, ready := l.Admission().newWaiter(deadline), make(chan struct{})
		w.notify = func() { close(ready) }
		l.pool.queue.enqueue(w)
		select {
		case <-ready:
		case <-ctx.Done():
			if l.pool.queue.cancel(w) {
				return ctx.Err()
			}
			<-ready
		}
		*l, err = w.lease, w.err
	}
	return err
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

// Bind restricts l to the endpoint e, regardless of its health and limits. A failed attempt is then not retried.
func (l *Lease) Bind(e *Endpoint) { l.retryState().bound = e }

// policy returns the load balancing policy for this client, which may differ from that of the pool.
func (l *Lease) policy() Policy {
	if l.pool.o.Policy == Hash && l.session.isNew() {
		return LeastConnections
	}
	return l.pool.o.Policy
}

// takeSlot picks an endpoint and reserves a connection slot there, even if other clients are queued. The lease must not
// hold a slot or a connection.
func (l *Lease) takeSlot() error {
	a := l.Admission()
	if r := l.retry; r != nil {
		r.isOnHold = false
		if r.bound != nil {
			return l.takeBoundSlot()
		}
	}
	if e := a.firstPick(); e != nil {
		return a.takeFirstPickSlot(e)
	}
	p, policy := l.pool, l.policy()
	for {
		awaitedLookup, own := p.awaitsLookup.Load(), p.awaitedEndpoint(l)
		c, shouldWait := p.pickOrRelay(l, policy)
		switch {
		case own != nil && !own.isDown(): // it has returned during the pick
			continue
		case shouldWait, holdsForOwnEndpoint(l, own, c.endpoint), c.endpoint == nil && (a.putOnHold() || a.waitsForLookup()):
			return ErrBusy
		case c.endpoint == nil && awaitedLookup && !p.awaitsLookup.Load(): // a DNS lookup has finished during the pick
			continue
		case c.endpoint == nil:
			l.retryState().err = l.noEndpoint()
			return l.retry.err
		case !c.isPinned() && a.awaitsOtherEndpoints(c.endpoint, policy):
			return ErrBusy
		}
		e := c.easeIn(l, policy)
		switch {
		case !e.reserve(l):
			continue
		case c.isPinned(): // a sticky client does not advance the round robin
			if e.Drained() {
				e.pinnedRequests.Add(1)
			}
		case policy == LeastConnections, policy == RoundRobin:
			if c.endpoint.advanceTurn(&p.round, c.weight); e != c.endpoint {
				c.endpoint.rerank()
			}
		}
		l.holdSlot(e)
		return nil
	}
}

// takeBoundSlot assigns the client to the endpoint that [Lease.Bind] has fixed. It returns the error of an earlier
// attempt, or [ErrBusy] if too many connects to that endpoint are in progress.
func (l *Lease) takeBoundSlot() error {
	switch e := l.retry.bound; {
	case l.Err() != nil:
		return l.Err()
	case !l.Admission().reserveConnect(e):
		return ErrBusy
	default:
		l.takeSlotAt(e)
		return nil
	}
}

func (l *Lease) takeSlotAt(e *Endpoint) {
	e.addLeases(l.slot())
	l.endpoint, l.hasSlot, l.lastResort = e, true, false
}

// holdSlot makes e the endpoint of l. The caller has already counted l against e's connection limit.
func (l *Lease) holdSlot(e *Endpoint) {
	e.rerank()
	l.endpoint, l.hasSlot, l.lastResort = e, true, e.isDown()
	if l.retry != nil {
		l.retry.chosen = nil
	}
}

// noEndpoint returns the error of a client for which no endpoint is left.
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
