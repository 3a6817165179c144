package upstream

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/pacing"
	"github.com/kzfast/kzfast/internal/util/unixsock"
	"github.com/kzfast/kzfast/wsproto"
)

// Each endpoint has a [pacing.Pacer], whose window limits the connections that the backend has not acknowledged. A lease
// knows nothing of that until it has to dial, since a request may find an idle connection. Once it has found a window
// full, or its connection was dropped, it is paced: an endpoint with a full window is then full for it, as one at its
// maximum is. It takes another endpoint that has room, or else waits in the pool's queue. But an endpoint that fails every
// client at once always has room, so while the pool has one, the lease waits for the endpoint that the policy has chosen.

// isPaced reports whether the windows of the endpoints limit l.
func (l *Lease) isPaced() bool { return l.retry != nil && !l.retry.pacedSince.IsZero() }

// beginPacing makes l a paced lease whose wait began at since.
func (l *Lease) beginPacing(since time.Time) {
	if !l.isPaced() {
		l.retryState().pacedSince = since
		l.pool.queue.hasPaced.Store(true)
	}
	if policy := l.policy(); policy == RoundRobin || policy == LeastConnections { // the others repeat their choice by themselves
		l.retry.chosen = l.endpoint
	}
}

// keptEndpoint returns the endpoint that the policy has chosen for a paced lease, or nil if the policy is to choose again.
// The choice holds for as long as a dial without pacing would, provided that the endpoint can take the client.
func (l *Lease) keptEndpoint() *Endpoint {
	if l.retry == nil || l.retry.chosen == nil {
		return nil
	}
	if l.policy() == Hash || l.hasWaitedConnectTimeout() { // a reload may have changed the policy
		return nil
	}
	isFailing := func(e *Endpoint) bool { return e.streakOf(l).errors.Load() > 0 && e.InRotation() && !e.Drained() }
	if !slices.ContainsFunc(l.pool.Endpoints(), isFailing) {
		return nil
	}
	e := l.pool.listedEndpoint(l.retry.chosen.Backend.URI, l.retry.chosen.Addr)
	if e == nil || !e.InRotation() || e.Drained() || e.pacer.IsStalled() {
		return nil
	}
	if l.isAtMaximum(slots(e.leases.Load())) || e.holdsBack(l) {
		return nil
	}
	return e
}

// takeKeptSlot takes a slot at the endpoint that keptEndpoint has returned. It does not advance the round robin, which has
// counted this client already.
func (l *Lease) takeKeptSlot(e *Endpoint) error {
	if e.isFull(l) || !e.reserve(l) {
		l.retry.awaits = &e.pacer
		return ErrBusy
	}
	l.holdSlot(e)
	return nil
}

func (l *Lease) hasWaitedConnectTimeout() bool {
	return time.Since(l.retry.pacedSince) >= l.pool.connectTimeout
}

// hasWindow reports whether pacing applies to e. Relayed connections are paced by the relaying member instead. A Unix
// socket is paced even with Options.Unpaced, since the kernel does not retry its connects.
func (e *Endpoint) hasWindow() bool {
	if e.IsRelayed() {
		return false
	}
	return !e.Backend.pool.active.Load().o.Unpaced || unixsock.Is(e.Addr)
}

// isWindowFull reports whether l is paced, and may not connect to e now.
func (e *Endpoint) isWindowFull(l *Lease) bool {
	return l.isPaced() && e.hasWindow() && e.pacer.IsFull()
}

// awaitsWindow reports whether l waits for the window of the endpoint that the policy prefers, rather than take another. A
// sticky client does. With InOrder, the next endpoint may be a standby, which gets only the clients that have waited for
// as long as it takes a connection to fail.
func (l *Lease) awaitsWindow(policy Policy) bool {
	if !l.isPaced() {
		return false
	}
	if policy == InOrder {
		return !l.hasWaitedConnectTimeout()
	}
	return policy == Hash
}

// reservePlace takes a place in the window of e if l is paced, and reports false if there is none.
func (e *Endpoint) reservePlace(l *Lease) bool {
	if !l.isPaced() || !e.hasWindow() {
		return true
	}
	if !e.pacer.Reserve() {
		return false
	}
	l.retry.place, l.retry.placedAt = &e.pacer, time.Now()
	return true
}

// cancelPlace returns a place that l has reserved and not used.
func (l *Lease) cancelPlace() {
	if r := l.retry; r != nil && r.place != nil {
		place := r.place
		r.place = nil
		place.Cancel()
	}
}

// mayDial reports whether l may connect to its endpoint now. If not, it is paced from now on, and has to acquire again.
func (l *Lease) mayDial() bool {
	hasPlace := l.retry != nil && l.retry.place != nil
	if hasPlace || !l.endpoint.hasWindow() || !l.endpoint.pacer.IsFull() {
		return true
	}
	l.beginPacing(time.Now())
	l.endAttempt(failed)
	return false
}

// ticket gives the dial of l its place in the window.
func (l *Lease) ticket() pacing.Ticket {
	r := cmp.Or(l.retry, &retryState{})
	var reserved time.Time
	if r.place != nil {
		reserved = r.placedAt
	} else if !l.endpoint.hasWindow() {
		return pacing.Ticket{}
	}
	t := l.endpoint.pacer.Begin(reserved, r.pacedSince)
	r.place, t.Repeats = nil, r.repeats
	return t
}

// IsDropped reports whether err has ended a connection that the backend's listen queue had no room for. [Attempt.Fail]
// has its client wait.
func IsDropped(err error) bool {
	_, ok := errors.AsType[*pacing.DroppedError](err)
	return ok
}

// releaseIfDropped reports whether [IsDropped] is true of err. If so, it releases the slot, and l is paced from now on.
func (l *Lease) releaseIfDropped(err error) bool {
	dropped, ok := errors.AsType[*pacing.DroppedError](err)
	if ok {
		l.beginPacing(dropped.Dialed)
		if dropped.WasConnected {
			l.retry.repeats++
		}
		l.endAttempt(failed)
		l.Release()
	}
	return ok
}

// A host counts as alive if it has acknowledged a packet within aliveWithin.
const aliveWithin = 3 * time.Second

// isStalled reports whether err is the connect timeout of a paced client at a backend whose host is alive: its process is
// frozen, or takes that long for each connection.
func (l *Lease) isStalled(err error) bool {
	silentFor := l.pool.o.SilentFor
	if !l.isPaced() || !isConnectTimeout(err) {
		return false
	}
	if errors.Is(err, unixsock.ErrQueueFull) {
		return true
	}
	return silentFor != nil && silentFor(l.endpoint.Addr) < aliveWithin
}

// suspendPacing stops pacing e if err shows that it takes no connections at all, so that its waiting clients fail over
// quickly.
func (e *Endpoint) suspendPacing(err error) {
	if isConnectError(err) && !errors.Is(err, unixsock.ErrQueueFull) {
		e.pacer.Suspend()
	}
}

// noteRefusal tells the pacer if err is a status that has marked e down.
func (e *Endpoint) noteRefusal(err error) {
	if _, isRefused := errors.AsType[*wsproto.DisagreedError](err); isRefused {
		e.pacer.Refused()
	}
}

// IsQueued reports whether the connection of l, which was dialed age ago, seems to await its turn at a backend that is
// serving others. A timeout that is not the operator's should wait for that.
func (l *Lease) IsQueued(age time.Duration) bool {
	if l.endpoint.hasWindow() && l.endpoint.pacer.IsQueued(age) {
		return true
	}
	return !l.pool.o.Unpaced && l.awaitsResponse()
}

// Observe returns the ticket for a dial to addr that has no lease there, as after a redirect. If addr is an endpoint of the
// backend uri, the dial's TLS handshake has as much time as those of its clients.
func (p *Pool) Observe(uri string, addr netip.AddrPort) pacing.Ticket {
	if e := p.listedEndpoint(uri, addr); e != nil && e.hasWindow() {
		return e.pacer.Observe()
	}
	return pacing.Ticket{}
}

// listedEndpoint returns the endpoint of the backend uri at addr, or nil if the configuration or the DNS does not list it.
func (p *Pool) listedEndpoint(uri string, addr netip.AddrPort) *Endpoint {
	b := p.backendAt(uri)
	if b == nil {
		return nil
	}
	return p.current().listedAt(b, addr)
}

// Pacing returns what is known about the listen queue of e.
func (e *Endpoint) Pacing() pacing.Status { return e.pacer.Status() }

// OnRoom implements [pacing.Queue]. It serves the waiters that can use p, until its window is full again.
func (q *waitQueue) OnRoom(p *pacing.Pacer) {
	if q.length.Load() > 0 {
		q.mu.Lock()
		q.noteProgress(p)
		q.serveAndUnlock(serving{room: p})
	}
}

// RejectPaced ends the wait of paced clients with [outage.ErrBackedUp], now and until undo is called. It is for a rollback
// to a release that would dial them all at once, and let them time out. Those that have a handover may keep trying there.
func (p *Pool) RejectPaced() (undo func()) {
	q := &p.queue
	q.rejectsPaced.Store(true)
	var rejected []*waiter
	q.mu.Lock()
	for w := range q.all() {
		if q.rejects(w) {
			q.remove(w)
			rejected = append(rejected, w)
		}
	}
	q.mu.Unlock()
	for _, w := range rejected {
		w.notify()
	}
	return func() { q.rejectsPaced.Store(false) }
}

// HasQueuedHandshakes reports whether some clients have no connection yet to an endpoint whose listen queue has just overflowed.
func (p *Pool) HasQueuedHandshakes() bool {
	const recently = 10 * time.Second
	return p.HasPaced() && slices.ContainsFunc(p.Endpoints(), func(e *Endpoint) bool {
		return time.Since(e.Pacing().Until) < recently && int64(e.Leases()) > e.Figures().Connections
	})
}

// rejects reports whether w may not wait, and if so gives it its error. Held lock: mu.
func (q *waitQueue) rejects(w *waiter) bool {
	waitsForPacer := w.lease.isPaced() || w.lease.isHeldBack()
	if !q.rejectsPaced.Load() || !waitsForPacer || w.lease.healthyOnly {
		return false
	}
	w.err, w.lease.retry.err = outage.ErrBackedUp, outage.ErrBackedUp
	return true
}

// HasPaced reports whether a client of the service has ever waited for the pacer of an endpoint.
func (p *Pool) HasPaced() bool { return p.queue.hasPaced.Load() }

// LongestWait returns how long the first client in the wait queue has waited.
func (p *Pool) LongestWait() time.Duration {
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	var longest time.Duration
	for i := range p.queue.lanes {
		longest = max(longest, p.queue.lanes[i].delay())
	}
	return longest
}
