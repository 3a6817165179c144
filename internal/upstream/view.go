package upstream

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A View lets a second service use a pool. An http.proxy that has to decode its WebSockets, to resume them or hand them
// over, passes them to an internal proxy service. That proxy shares the pool's health, drains, policy and wait queue.
// Its leases have Request.Framed.
type View struct {
	Owner any      // the WebSocket proxy service, which Lease.Owner returns for that proxy's clients
	URIs  []string // the proxy's URI for each backend of the pool
}

// SetView shares the pool with a second service, the internal WebSocket proxy that v describes. It must be called
// before the pool is used.
func (p *Pool) SetView(v View) {
	p.view = v
	for i, b := range p.backends {
		b.viewURI = v.URIs[i]
		p.indexBackend(b.viewURI, b)
		stats := outage.New(slog.New(slog.DiscardHandler), b.viewURI)
		stats.Close() // turn off logging here, since the backend's own statistics log its outages
		b.viewStats.CompareAndSwap(nil, stats)
	}
}

func (p *Pool) hasView() bool { return p.view.Owner != nil }

// ViewStats returns the backend's statistics for the internal WebSocket proxy that shares the pool (see [View]), or nil
// if there has never been one. The backend's own statistics include that proxy's open connections, but not its
// connects.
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

// isInView reports whether the lease belongs to the internal WebSocket proxy that shares the pool; see [View].
func (l *Lease) isInView() bool { return l.framed && l.pool.hasView() }

// countInView applies event to the separate statistics of the WebSocket proxy that shares the pool, if the lease
// belongs to that proxy.
func (l *Lease) countInView(event func(*Stats)) {
	if stats := l.Backend().ViewStats(); stats != nil && l.isInView() {
		event(stats)
	}
}

// Owner returns the service that dials backends for this lease. After a wait or a failed attempt, a configuration
// reload may have replaced the service that created the lease.
func (l *Lease) Owner() any {
	if l.isInView() {
		return l.pool.view.Owner
	}
	return l.pool.o.Owner
}

// URI returns the URI of the leased backend, as the service that holds the lease names it.
func (l *Lease) URI() string {
	if l.framed {
		return cmp.Or(l.Backend().viewURI, l.Backend().URI)
	}
	return l.Backend().URI
}

// mayServeOtherKind reports whether a queued client of the other service that shares the pool (see [View]) could get an
// endpoint, although the waiter blocked could not. The two services differ in whether
// they accept an endpoint that is down. The caller must hold q.mu.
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
