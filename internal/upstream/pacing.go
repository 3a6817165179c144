package upstream

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/util/unixsock"
	"github.com/kzfast/kzfast/wsproto"
)

// Each endpoint has a [pacing.Pacer], which limits concurrent connects (the window) while the backend's listen queue
// overflows. A lease ignores that limit until it has to dial, since a request may find an idle connection. The lease
// becomes "paced" once it finds a window full or its connect is dropped. It then takes an endpoint whose window has
// room, or else waits in the pool's queue. But an endpoint that fails every client at once always has room. So while
// the pool has such an endpoint, the lease waits for the endpoint that was first picked for it.

// isPaced reports whether the client has run into an overflowing listen queue, and so must obey each endpoint's limit
// on concurrent connects.
func (a Admission) isPaced() bool { return a.lease.retry != nil && !a.lease.retry.pacedSince.IsZero() }

// beginPacing subjects the client to the endpoints' limits on concurrent connects. since is when it began to wait.
func (a Admission) beginPacing(since time.Time) {
	l := a.lease
	if !a.isPaced() {
		l.retryState().pacedSince = since
		l.pool.queue.hasPaced.Store(true)
	}
	if policy := l.policy(); policy != InOrder && policy != Hash { // remember the pick, except under these two policies, which would repeat it anyway
		l.retry.chosen = l.endpoint
	}
}

// firstPick returns the endpoint that was picked for the client before its connect was throttled, or nil to pick
// again. The first pick holds for up to one connect timeout, and only while some endpoint returns 5xx errors and would
// otherwise attract every waiter.
func (a Admission) firstPick() *Endpoint {
	l := a.lease
	if l.retry == nil || l.retry.chosen == nil {
		return nil
	}
	if l.policy() == Hash || a.hasWaitedConnectTimeout() { // a reload may have changed the policy
		return nil
	}
	isFailing := func(e *Endpoint) bool { return e.streakOf(l).failedAt.Load() != 0 && e.InRotation() && !e.Drained() }
	if !slices.ContainsFunc(l.pool.Endpoints(), isFailing) {
		return nil
	}
	e := l.pool.listedEndpoint(l.retry.chosen.Backend.URI, l.retry.chosen.Addr)
	if e == nil || !e.InRotation() || e.Drained() || e.pacer.IsStalled() {
		return nil
	}
	if l.isAtMaximum(slots(e.leases.Load())) || a.isHeldBackBy(e) {
		return nil
	}
	return e
}

// takeFirstPickSlot assigns the client to e, the endpoint that was picked before its connect was throttled, or returns
// [ErrBusy] if e is full. It does not advance the round robin, which has counted this client already.
func (a Admission) takeFirstPickSlot(e *Endpoint) error {
	l := a.lease
	if e.isFull(l) || !e.reserve(l) {
		l.retry.awaitedPacer = &e.pacer
		return ErrBusy
	}
	l.holdSlot(e)
	return nil
}

func (a Admission) hasWaitedConnectTimeout() bool {
	return time.Since(a.lease.retry.pacedSince) >= a.lease.pool.connectTimeout
}

// hasWindow reports whether concurrent connects to e may be limited. If they go through another gateway, that one
// limits them. A Unix socket is limited even with Options.Unpaced, since the kernel does not retry its connects.
func (e *Endpoint) hasWindow() bool {
	if e.IsRelayed() {
		return false
	}
	return !e.Backend.pool.active.Load().o.Unpaced || unixsock.Is(e.Addr)
}

// isWindowFull reports whether the client is being throttled, and e is at its limit on concurrent connects.
func (a Admission) isWindowFull(e *Endpoint) bool {
	return a.isPaced() && e.hasWindow() && e.pacer.IsFull()
}

// awaitsWindow reports whether a throttled client should wait for e, rather than go elsewhere, when e is at its limit
// on concurrent connects. A sticky client always waits. With InOrder, the next endpoint may be a standby, so a client
// waits for up to one connect timeout, unless e is frozen.
func (a Admission) awaitsWindow(e *Endpoint, policy Policy) bool {
	if policy == InOrder {
		return !a.hasWaitedConnectTimeout() && !a.leavesFrozen(e)
	}
	return policy == Hash
}

// leavesFrozen reports whether e has stopped accepting connections, and the client should take a standby. A pause that
// the clients outwait moves only those that exceed e's maximum, as they would without pacing. But once a long run of
// them has given up, all leave: they would retry, and e would get all their attempts at once when it resumes.
//
// A client that has yet to join the queue is checked again as soon as it joins.
func (a Admission) leavesFrozen(e *Endpoint) bool {
	l := a.lease
	others := e.leases.Load() + l.pool.queue.slots() - l.slot()
	return e.pacer.IsStalled() && (e.pacer.GiveUps() >= longRun || l.isAtMaximum(slots(others)))
}

// reserveConnect reserves one of e's concurrent connects if the client is being throttled, and reports false if all are
// in use.
func (a Admission) reserveConnect(e *Endpoint) bool {
	l := a.lease
	if !a.isPaced() || !e.hasWindow() {
		return true
	}
	if !e.pacer.Reserve() {
		return false
	}
	l.retry.reservation, l.retry.reservedAt = &e.pacer, time.Now()
	return true
}

// cancelReservation cancels the connect that the client has reserved with its endpoint's pacer, if it has not dialed.
func (a Admission) cancelReservation() {
	if r := a.lease.retry; r != nil && r.reservation != nil {
		reservation := r.reservation
		r.reservation = nil
		reservation.Cancel()
	}
}

// mayDial reports whether the endpoint's limit on concurrent connects lets the client dial now. If not, the client is
// throttled from now on, and has to acquire an endpoint again.
func (a Admission) mayDial() bool {
	l := a.lease
	hasReservation := l.retry != nil && l.retry.reservation != nil
	if hasReservation || !l.endpoint.hasWindow() || !l.endpoint.pacer.IsFull() {
		return true
	}
	a.beginPacing(time.Now())
	a.endAttempt(failed)
	return false
}

// ticket counts the client's next dial among the endpoint's concurrent connects, using its reservation if it has one.
func (a Admission) ticket() pacing.Ticket {
	l := a.lease
	r := l.retry
	var reserved time.Time
	switch {
	case r != nil && r.reservation != nil:
		reserved = r.reservedAt
	case !l.endpoint.hasWindow():
		return pacing.Ticket{}
	case r == nil:
		return l.endpoint.pacer.Begin(time.Time{}, time.Time{})
	}
	t := l.endpoint.pacer.Begin(reserved, r.pacedSince)
	r.reservation, t.Repeats = nil, r.repeats
	return t
}

// IsDropped reports whether err means that the backend's full listen queue has dropped a connection. The client should
// then wait and redial rather than fail.
func IsDropped(err error) bool {
	_, ok := errors.AsType[*pacing.DroppedError](err)
	return ok
}

// releaseIfDropped reports whether err is a drop by a full listen queue. If so, it releases the lease and throttles its
// further dials.
func (a Admission) releaseIfDropped(err error) bool {
	dropped, ok := errors.AsType[*pacing.DroppedError](err)
	if ok {
		a.beginPacing(dropped.Dialed)
		if dropped.WasConnected {
			a.lease.retry.repeats++
		}
		a.endAttempt(failed)
		a.lease.Release()
	}
	return ok
}

// aliveWithin is how recently a host must have acknowledged a packet to count as alive. TCP keepalive probes are sent
// once a second, so this allows for one lost probe and a late sample.
const aliveWithin = 3 * time.Second

// isStalled reports whether err is the connect timeout of a throttled client at a backend whose host is alive. The
// backend's process is then frozen or extremely slow.
func (a Admission) isStalled(err error) bool {
	silentFor := a.lease.pool.o.SilentFor
	if !a.isPaced() || !isConnectTimeout(err) {
		return false
	}
	if errors.Is(err, unixsock.ErrQueueFull) {
		return true
	}
	return silentFor != nil && silentFor(a.lease.endpoint.Addr) < aliveWithin
}

// suspendPacing stops pacing e if err shows that it takes no connections at all, so that its waiting clients fail over
// quickly.
func (e *Endpoint) suspendPacing(err error) {
	if isConnectError(err) && !errors.Is(err, unixsock.ErrQueueFull) {
		e.pacer.Suspend()
	}
}

// noteRefusal tells e's pacer if err is a rejected WebSocket handshake, so that it stops throttling a server that
// rejects everyone.
func (e *Endpoint) noteRefusal(err error) {
	if _, isRefused := errors.AsType[*wsproto.DisagreedError](err); isRefused {
		e.pacer.Refused()
	}
}

// IsQueued reports whether the client's connection, which was dialed age ago, seems to be queued at a backend that is
// serving others. If so, the caller should extend a default timeout, but not a configured one.
func (a Admission) IsQueued(age time.Duration) bool {
	l := a.lease
	if l.endpoint.hasWindow() && l.endpoint.pacer.IsQueued(age) {
		return true
	}
	return !l.pool.o.Unpaced && a.awaitsResponse()
}

// Observe returns the pacing ticket for a dial that bypasses load balancing, as after a redirect. The dial is not
// throttled. If addr is an address of the backend uri, the ticket lets it extend its TLS timeout while it waits in that
// server's listen queue.
func (p *Pool) Observe(uri string, addr netip.AddrPort) pacing.Ticket {
	if e := p.listedEndpoint(uri, addr); e != nil && e.hasWindow() {
		return e.pacer.Observe()
	}
	return pacing.Ticket{}
}

// listedEndpoint returns the endpoint of the backend uri at addr, or nil if the configuration or the DNS does not list
// it.
func (p *Pool) listedEndpoint(uri string, addr netip.AddrPort) *Endpoint {
	b := p.backendAt(uri)
	if b == nil {
		return nil
	}
	return p.current().listedAt(b, addr)
}

// Pacing returns how many connections the listen queue of e has dropped, and when it last overflowed.
func (e *Endpoint) Pacing() pacing.Status { return e.pacer.Status() }

// OnRoom is called when p allows further connects. It lets queued clients dial until p is at its limit again.
func (q *waitQueue) OnRoom(p *pacing.Pacer) {
	if q.length.Load() > 0 {
		q.mu.Lock()
		q.noteProgress(p)
		q.serveAndUnlock(dispatchScope{onlyPacer: p})
	}
}

// HasPaced reports whether the service has ever throttled a client's connect or handshake to protect a backend.
func (p *Pool) HasPaced() bool { return p.queue.hasPaced.Load() }

// LongestWait returns the longest wait so far among the clients that are first in their lane of the wait queue.
func (p *Pool) LongestWait() time.Duration {
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	var longest time.Duration
	for i := range p.queue.lanes {
		longest = max(longest, p.queue.lanes[i].delay())
	}
	return longest
}
