package upstream

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// ViewOptions describe one service that uses a pool.
type ViewOptions struct {
	// Pool is the pool that the service shares with others. With nil, [Open] makes one for the service alone.
	Pool *Pool
	// ViewState links the service's views in successive configurations. With nil, they are linked by Options.State.
	ViewState *ViewState
	Accepts   []string // the service's accept URIs; after a reload, waiting clients move to the new view only if it has them all
	Owner     any      // the service that dials the backends; see Lease.Owner
	// OnLimit, if set, is called when a client times out or disconnects while it is queued at a configured limit.
	// isMaximum is true for the limit Maximum, and false for Rate. OnLimit runs on any goroutine, and must not block.
	OnLimit func(isMaximum bool)
	// CountsApart gives the service statistics of its own; see [BackendState.ViewStats]. It is for the internal proxy
	// that decodes the WebSockets of an http.proxy, and for at most one view of a pool.
	CountsApart bool
}

// A View is a [Pool] as one service uses it in one configuration. All views of a pool share its health, drains, policy,
// limits and wait queue. Each has its own leases, and its own URIs for the backends.
type View struct {
	*Pool
	service ViewOptions
	uris    []string // the service's URI for each backend; nil if the pool is the service's own
}

// A ViewState is the part of a service's view that outlasts reloads, even those that give the service another pool. The
// zero value is ready to use.
type ViewState struct{ current atomic.Pointer[View] }

// Open returns the view through which a service uses its backends. If o.Pool is set, backends only name the backends of
// that pool, in their order. Otherwise they form a new pool, which the view starts, activates and stops. The first view
// of a [ViewState] is active at once. A later one must not be used before [View.Activate].
func Open(backends []*Backend, o Options, log *slog.Logger) *View {
	if o.Pool == nil {
		return &New(backends, o, log).own
	}
	v := &View{Pool: o.Pool, service: o.ViewOptions, uris: make([]string, len(backends))}
	v.service.ViewState, v.isShared = cmp.Or(o.ViewState, new(ViewState)), true
	for i, b := range backends {
		v.uris[i] = b.URI
		if o.CountsApart {
			stats := outage.New(slog.New(slog.DiscardHandler), b.URI)
			stats.Close() // turn off logging here, since the backend's own statistics log its outages
			v.backends[i].viewStats.CompareAndSwap(nil, stats)
		}
	}
	v.service.ViewState.current.CompareAndSwap(nil, v)
	return v
}

// ownState returns the state of the service's own pool, or a new state if it has none.
func (s *ViewState) ownState() *State {
	if s != nil {
		if v := s.current.Load(); v != nil && v.OwnsPool() {
			return v.State
		}
	}
	return NewState()
}

// OwnsPool reports whether the pool consists of the service's own backends.
func (v *View) OwnsPool() bool { return v.service.Pool == nil }

// Start starts the service's own pool, if it has one.
func (v *View) Start() {
	if v.OwnsPool() {
		v.Pool.Start()
	}
}

// Stop stops the service's own pool, if it has one.
func (v *View) Stop() {
	if v.OwnsPool() {
		v.Pool.Stop()
	}
}

// Activate makes v the service's current view, to which its waiting clients move. A shared pool must have been
// activated before.
func (v *View) Activate() {
	if v.OwnsPool() {
		v.Pool.Activate()
	} else {
		v.takeOver()
	}
}

// takeOver replaces the service's previous view. If that had another wait queue, its clients move to the queue of v,
// and a new pool starts with what the previous one knew about the health of the backends.
func (v *View) takeOver() {
	previous := v.service.ViewState.current.Swap(v)
	if previous != nil && previous.State != v.State {
		v.formerQueues = append(v.formerQueues, &previous.queue)
		v.HoldQueue() // no slot is known to be free until the reload has moved the sessions here
		if v.isFresh {
			v.isFresh = false
			v.inheritHealth(previous)
		}
	}
	if !v.isReviewing.Load() {
		v.EndReview()
	}
}

func (v *View) inheritHealth(from *View) {
	s, _ := from.Snapshot()
	s.Stats = nil
	rename := func(e *EndpointSnapshot) { e.URI = v.poolURI(from.serviceURI(e.URI)) }
	for i := range s.Places {
		rename(&s.Places[i])
	}
	for i := range s.Tested {
		rename(&s.Tested[i])
	}
	for i := range s.Handshakes {
		rename(&s.Handshakes[i].Endpoint)
	}
	v.Restore(s)
}

// poolURI returns the pool's URI for the backend that the service calls uri. It returns any other URI unchanged.
func (v *View) poolURI(uri string) string {
	if i := slices.Index(v.uris, uri); i >= 0 {
		return v.backends[i].URI
	}
	return uri
}

// serviceURI is the inverse of poolURI.
func (v *View) serviceURI(uri string) string {
	if b := v.backendAt(uri); b != nil && v.uris != nil {
		return v.uris[b.Index]
	}
	return uri
}

// Lookup is [Pool.Lookup], and also accepts the service's URIs for the backends.
func (v *View) Lookup(uri string, addr netip.AddrPort) *Endpoint {
	return v.Pool.Lookup(v.poolURI(uri), addr)
}

// ViewStats returns the backend's statistics for the internal WebSocket proxy that shares the pool (see
// ViewOptions.CountsApart), or nil if there has never been one. The backend's own statistics include that proxy's open
// connections, but not its connects.
func (b *BackendState) ViewStats() *Stats { return b.viewStats.Load() }

// ViewSummary returns the backend's statistics, counting only the connections of the internal WebSocket proxy that
// shares the pool.
func (b *Backend) ViewSummary() outage.Summary {
	f, share := b.Summary(), b.ViewStats().Summary()
	f.URI, f.Connections, f.Connects = share.URI, share.Connections, share.Connects
	return f
}

// OwnSummary returns the backend's statistics without the connections of the internal WebSocket proxy that may share
// the pool.
func (b *Backend) OwnSummary() outage.Summary {
	f := b.Summary()
	if share := b.ViewStats(); share != nil {
		f.Connections = max(f.Connections-share.Summary().Connections, 0)
	}
	return f
}

// TotalSummary returns the backend's statistics, summed over the service and the internal WebSocket proxy that may
// share its pool.
func (b *Backend) TotalSummary() outage.Summary {
	f := b.Summary()
	if share := b.ViewStats(); share != nil {
		for result, n := range share.Summary().Connects {
			f.Connects[result] += n
		}
	}
	return f
}

// isInView reports whether the lease belongs to a view with statistics of its own.
func (l *Lease) isInView() bool { return l.pool.service.CountsApart }

// countInView applies event to the separate statistics of the WebSocket proxy that shares the pool, if the lease
// belongs to that proxy.
func (l *Lease) countInView(event func(*Stats)) {
	if stats := l.Backend().ViewStats(); stats != nil && l.isInView() {
		event(stats)
	}
}

// Owner returns the service that dials backends for this lease. After a wait or a failed attempt, a configuration
// reload may have replaced the service that created the lease.
func (l *Lease) Owner() any { return l.pool.service.Owner }

// URI returns the URI of the leased backend, as the service that holds the lease names it.
func (l *Lease) URI() string { return l.pool.serviceURI(l.Backend().URI) }

// mayServeOtherKind reports whether a queued client of another service that shares the pool could get an endpoint,
// although the waiter blocked could not. Services differ in whether they accept an endpoint that is down. The caller
// must hold q.mu.
func (q *waitQueue) mayServeOtherKind(blocked *waiter) bool {
	if !blocked.lane.isMixed() {
		return false
	}
	p := blocked.lease.pool
	other, takesDown := Lease{pool: p, framed: !blocked.lease.framed}, blocked.lease.healthyOnly && !p.Healthy()
	other.retry = blocked.lease.retry // pacing applies to both kinds alike
	return slices.ContainsFunc(p.Endpoints(), func(e *Endpoint) bool {
		isUsable := takesDown || !e.isDown()
		return isUsable && !e.Drained() && !e.isFull(&other)
	})
}

// WaitingFramed returns how many queued clients belong to a proxy service, which decodes WebSocket frames, rather than
// an http.proxy.
func (p *Pool) WaitingFramed() int { return int(p.queue.framed.Load()) }
