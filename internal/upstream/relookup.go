package upstream

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A backend that fails may have moved to another address. So a failure has its name looked up again, and a client that
// has no other endpoint left waits for the answer instead of getting an error.

// lookUpAgain asks the resolver to look the name of e up again after a failure, and refreshes the pool when the answer
// comes.
func (p *Pool) lookUpAgain(e *Endpoint) {
	if p.o.Resolver == nil {
		return
	}
	lookedUp := p.o.Resolver.Unreachable(e.Addr.Addr())
	if !slices.Contains(e.Backend.Addrs(), e.Addr) { // the resolver has a newer answer already
		p.refresh()
	}
	if lookedUp == nil || !p.awaitsLookup.CompareAndSwap(false, true) {
		return
	}
	go func() {
		select {
		case <-lookedUp:
		case <-time.After(resolver.Grace):
		}
		p.refresh()
		p.awaitsLookup.Store(false)
		p.health.changed()
	}()
}

// Discover looks the backend's name up at once, and probes its new addresses. It waits for both until ctx ends.
func (b *Backend) Discover(ctx context.Context) {
	p := b.pool
	if p.o.Resolver != nil && b.Index < len(p.o.Hosts) {
		p.o.Resolver.Renew(ctx, p.o.Hosts[b.Index])
	}
	p.refresh()
	var probes sync.WaitGroup
	for _, e := range b.endpoints() {
		if e.Untested() || !e.hasWorked() {
			probes.Go(func() { _ = e.Recheck(ctx) }) // the result is in the endpoint's state
		}
	}
	probes.Wait()
	p.health.changed()
}

func (p *Pool) refresh() {
	p.resolving.Lock()
	defer p.resolving.Unlock()
	p.renew(p.resolved.Load())
}

// waitsForLookup reports whether l, whose attempts have failed, should wait for a new address. If so, it rules out the
// endpoints that it has tried, which a wait would otherwise offer again.
func (l *Lease) waitsForLookup() bool {
	if l.Err() == nil || !l.pool.awaitsLookup.Load() {
		return false
	}
	l.retry.skipped, l.retry.failed = SetOf(slices.Concat(l.retry.skipped.list, l.retry.failed.list)), Set{}
	return true
}
