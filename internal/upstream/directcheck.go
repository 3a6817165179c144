package upstream

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A directCheck probes the backends once more before the first client is relayed through another member. After a backend
// restarts, one member notices first and offers to relay, although the others could now connect directly too. A WebSocket
// relayed at that moment would needlessly depend on that member for its whole life.
type directCheck struct {
	running atomic.Bool
	failed  atomic.Pointer[time.Time] // when the latest check failed; nil if none has since other members began to offer relays
}

// mayRelay reports whether a direct connection has failed recently enough to justify relaying l. If not, it starts a
// directCheck, for which the client has to wait up to retestTime.
func (p *Pool) mayRelay(l *Lease) bool {
	c := &p.relays.check
	failed := c.failed.Load()
	checkJustFailed := failed != nil && time.Since(*failed) < routeInterval
	if checkJustFailed || l.wasJustRefused() {
		return true
	}
	h := &p.health
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx == nil || h.ctx.Err() != nil { // the health checker is not running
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
