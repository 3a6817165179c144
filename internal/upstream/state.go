package upstream

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
)

// A State holds the runtime state of a pool's backends: their health, statistics and leases, and the clients that
// wait for them. It outlasts reloads. Each configuration has its own [Pool] that shares the State, and one of these
// pools is active.
type State struct {
	active atomic.Pointer[Pool]
	view   ViewState // links the own views of pools that have no ViewOptions.ViewState

	queue       waitQueue
	health      healthChecker
	relays      relayTable
	round       atomic.Uint64 // virtual time of the round robin: the turn of the endpoint that was picked last
	stormUntil  atomic.Int64  // until when all endpoints count as failing alike, in monotonic nanoseconds; see streak.isAvoided
	retestUntil atomic.Int64  // retestIfAllDown does nothing before this time, in monotonic nanoseconds

	routingChanged atomic.Int64 // when the mapping from hash keys to endpoints may last have changed, in monotonic nanoseconds

	firstMessages pacing.FirstMessages

	orphans atomic.Pointer[orphanStats]
	stopped atomic.Bool
}

// NewState returns the state of a service that has no backends yet.
func NewState() *State {
	s := new(State)
	s.queue.state, s.health.state = s, s
	return s
}

// backend returns the state of the backend uri in the active pool, or a new state if there is no such backend.
func (s *State) backend(uri string, log *slog.Logger) *BackendState {
	if active := s.active.Load(); active != nil {
		if b := active.backendAt(uri); b != nil {
			return b.BackendState
		}
	}
	return NewBackendState(log, uri)
}

// Activate makes p the active pool of its [State]: its backends are probed, and queued clients wait for them. Before
// this call, p has not changed the State and may be discarded.
func (p *Pool) Activate() {
	for _, b := range p.backends {
		b.SetLogger(p.log) // the logger carries the service's name, which may have changed
	}
	p.activate()
	p.own.takeOver()
}

func (p *Pool) activate() {
	known, hasNewBackend, probesSooner := new(resolution), false, false
	if previous := p.active.Load(); previous != nil {
		known = previous.resolved.Load()
		hasNewBackend = len(p.backendsNotIn(previous)) > 0
		probesSooner = p.probeInterval() < previous.probeInterval()
	}
	if !p.IsActive() || !p.isUpToDate(known) { // skip the rebuild if p is the service's first pool and is up to date
		p.renew(known)
	}
	p.active.Store(p)
	p.updateOrphanLogger()
	p.relays.onReload(p.peers != nil)
	p.noteRoutingChange()
	if !p.o.ActiveChecks {
		p.forgetChecks()
	}
	p.resolved.Load().rerankAll()
	if hasNewBackend || p.o.OnAvailability == nil {
		p.health.resetAvailability()
	}
	if probesSooner {
		p.health.shortenIntervals()
	}
	p.health.retest(time.Now()) // probe now, since the reload may have corrected the health check
}

// IsActive reports whether p is the pool of the service's current configuration.
func (p *Pool) IsActive() bool { return p.active.Load() == p }

// replaces reports whether v serves all accept URIs of old. If not, some clients of old belong to another service now,
// and must not reach the backends of v.
func (v *View) replaces(old *View) bool {
	isLost := func(accept string) bool { return !slices.Contains(v.service.Accepts, accept) }
	if len(old.service.Accepts) == 0 {
		return false
	}
	return slices.Equal(v.service.Accepts, old.service.Accepts) || !slices.ContainsFunc(old.service.Accepts, isLost)
}

// AwaitReview keeps the clients that were queued before a reload waiting until [Pool.EndReview], while the reload
// checks whether the new configuration still admits them. [Lease.Migrate] releases a single client sooner. AwaitReview
// must be called before Activate.
func (p *Pool) AwaitReview() { p.isReviewing.Store(true) }

// EndReview resumes serving the clients that were queued before a reload, once they have been checked against the new
// configuration.
func (p *Pool) EndReview() {
	p.isReviewing.Store(false)
	for _, q := range p.formerQueues {
		q.releaseMoved()
	}
	p.formerQueues = nil
	p.ReleaseQueue()
}

// nextPool returns the view that l should use after a configuration reload: the newest one of its service if that can
// serve this client, and otherwise l's present view.
func (l *Lease) nextPool() *View {
	if l.retry != nil && l.retry.bound != nil { // the endpoint that Lease.Bind has fixed belongs to this pool
		return l.pool
	}
	if next := l.pool.service.ViewState.current.Load(); next != l.pool && next.replaces(l.pool) {
		return next
	}
	return l.pool
}

// awaitsReview reports whether w has to wait until a reload has checked that the new configuration still admits it.
func (w *waiter) awaitsReview() bool {
	next := w.lease.nextPool()
	return next != w.lease.pool && next.isReviewing.Load()
}

// followReload moves a lease without a slot or connection to the pool of the latest configuration. It reports false if
// [Pool.AwaitReview] forbids that for now.
func (l *Lease) followReload() bool {
	next := l.nextPool()
	if next != l.pool && next.isReviewing.Load() {
		return false
	}
	l.pool = next
	return true
}

// releaseMoved ends the waits of the clients whose service has moved to a pool with another queue.
func (q *waitQueue) releaseMoved() {
	var moved []*waiter
	q.mu.Lock()
	for w := range q.all() {
		if q.removeIfMoved(w) {
			moved = append(moved, w)
		}
	}
	q.mu.Unlock()
	for _, w := range moved {
		w.notify()
	}
}

// removeIfMoved moves w to the pool of the latest configuration. If that pool has another queue, the wait ends with
// [ErrBusy], so that the client joins that queue with its deadline. The caller must hold q.mu, and notify w if the
// result is true.
func (q *waitQueue) removeIfMoved(w *waiter) bool {
	if w.lease.followReload(); w.lease.pool.State == q.state {
		return false
	}
	w.err = ErrBusy
	q.remove(w)
	return true
}

// SharesState reports whether l counts in the same [State] as the leases of v.
func (v *View) SharesState(l *Lease) bool { return l.pool.State == v.State }

// Migrate moves the lease to p, with its slot and its connection. A waiting client keeps its position if p shares the
// wait queue. Otherwise it leaves the queue, so that [Admission.IsWaiting] is false, and keeps its deadline for the
// next wait. The lease must not be in the middle of a connection attempt.
func (l *Lease) Migrate(p *View) {
	if l.Admission().IsWaiting() && !l.pool.queue.migrate(l.retry.waiter, p) {
		l.Release()
	}
	l.endPromise() // a slot that was promised to a waiter may be in another queue than p's
	from := *l
	l.pool = p
	if l.endpoint == nil {
		return
	}
	uri := from.Backend().URI
	if p.backendAt(uri) == nil { // the service has moved into a pool, or out of one
		uri = from.URI()
	}
	if e := from.endpoint; e.IsRelayed() {
		l.endpoint = &Endpoint{Backend: p.Lookup(uri, netip.AddrPort{}).Backend, Addr: e.Addr, endpointState: e.endpointState}
	} else {
		l.endpoint = p.Lookup(uri, e.Addr)
	}
	hasMoved := l.endpoint.endpointState != from.endpoint.endpointState || l.Backend().BackendState != from.Backend().BackendState
	if l.hasConn && hasMoved {
		l.endpoint.opened()
		from.endpoint.ended()
	}
	if l.hasConn {
		l.countInView((*Stats).Opened)
		from.countInView((*Stats).Ended)
	}
	if l.hasSlot && l.endpoint.endpointState != from.endpoint.endpointState {
		l.endpoint.addLeases(l.slot())
		from.Idle()
	}
}

// migrate moves the queued client w to the pool p. It reports false if w has already left the queue, or p has another
// queue.
func (q *waitQueue) migrate(w *waiter, p *View) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if w.element == nil || p.State != q.state {
		return false
	}
	w.lease.pool = p
	return true
}

// orphanStats holds the statistics of connections that belong to no current endpoint of a service. Most services never
// have any.
type orphanStats struct {
	removed  *BackendState // shared by all backends that a reload has removed while they had clients
	unlisted meter         // shared by all endpoints that the pool does not list; never reported
}

// ensureOrphanStats returns the statistics for connections to removed backends and unknown addresses, creating them on
// first use.
func (s *State) ensureOrphanStats() *orphanStats {
	if s.orphans.Load() == nil {
		created := &orphanStats{removed: NewBackendState(s.active.Load().log, "a former backend")}
		created.unlisted.stats = created.removed.At(netip.AddrPort{})
		s.orphans.CompareAndSwap(nil, created)
		s.updateOrphanLogger()
	}
	return s.orphans.Load()
}

func (s *State) unlisted() *meter { return &s.ensureOrphanStats().unlisted }

// updateOrphanLogger makes removed backends log to the active pool's logger, or ends their logging if that pool has
// stopped.
func (s *State) updateOrphanLogger() {
	switch x := s.orphans.Load(); {
	case x == nil:
	case s.stopped.Load():
		x.removed.Close()
	default:
		x.removed.SetLogger(s.active.Load().log)
	}
}
