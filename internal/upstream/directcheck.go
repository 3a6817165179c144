package upstream

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A directCheck tests the direct path before the first clients are relayed. When a backend restarts, all members are cut
// off, and the offer of the one that notices its return first says nothing about the paths of the others. A WebSocket
// that is relayed then would depend on that member for as long as it is open.
type directCheck struct {
	running atomic.Bool
	failed  atomic.Pointer[time.Time] // when the latest check ended; nil if it has found a path, or predates the offers
}

// mayRelay reports whether a pool that is cut off has current evidence of that for l. If not, it starts a check, for which
// the client has to wait: at most retestTime, if packets are dropped.
func (p *Pool) mayRelay(l *Lease) bool {
	c := &p.relays.check
	if failed := c.failed.Load(); l.wasJustRefused() || failed != nil && time.Since(*failed) < routeInterval {
		return true
	}
	h := &p.health
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx == nil || h.ctx.Err() != nil { // nothing probes
		return true
	}
	if c.running.CompareAndSwap(false, true) {
		h.tasks.Go(p.checkDirectPath)
	}
	return false
}

// wasJustRefused reports whether a direct attempt has failed since the client last waited. A timeout does not count:
// the backend may have returned since the last SYN.
func (l *Lease) wasJustRefused() bool {
	return l.retry != nil && len(l.retry.failed.list) > 0 && outage.ResultOf(l.retry.err) != outage.Timeout
}

// checkDirectPath probes all backends, looks up the names for which a peer knows another address, and serves the waiters.
func (p *Pool) checkDirectPath() {
	ctx, cancel := runclock.WithTimeout(p.health.ctx, retestTime)
	defer cancel()
	var checks sync.WaitGroup
	for _, b := range p.backends {
		checks.Go(func() { _ = b.Recheck(ctx) }) // the result is in the state of the endpoints
		r := p.current()
		if slices.ContainsFunc(p.peers.Routes(b), func(route Route) bool { return r.listedAt(b, route.Addr) == nil }) {
			checks.Go(func() { b.Discover(ctx) })
		}
	}
	checks.Wait()
	if now := time.Now(); p.isCutOff() {
		p.relays.check.failed.Store(&now)
	}
	p.relays.check.running.Store(false)
	p.queue.dispatch()
}
