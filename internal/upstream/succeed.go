package upstream

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A family is the pools of one service in the generations that a process runs at once. They share the lease counts of
// their endpoints, so a slot that one of them releases may be what a client of another waits for.
type family struct {
	mu    sync.Mutex              // serializes changes of pools
	pools atomic.Pointer[[]*Pool] // those that have not stopped, the oldest first
}

func newFamily(p *Pool) *family {
	f := new(family)
	f.pools.Store(&[]*Pool{p})
	return f
}

func (f *family) update(change func([]*Pool) []*Pool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	pools := change(slices.Clone(*f.pools.Load()))
	f.pools.Store(&pools)
}

func (f *family) remove(p *Pool) {
	f.update(func(pools []*Pool) []*Pool {
		return slices.DeleteFunc(pools, func(other *Pool) bool { return other == p })
	})
}

// dispatch serves the wait queues after p has released a slot.
func (f *family) dispatch(p *Pool) {
	pools := *f.pools.Load()
	for _, other := range pools {
		other.queue.dispatch()
	}
	if !slices.Contains(pools, p) {
		p.queue.dispatch()
	}
}

// Succeed takes over from the pool of the previous generation, for the backends that both have: their health and
// statistics, their place in the rotation, and the leases that count against their limits. It must be called before p
// is used.
func (p *Pool) Succeed(old *Pool) {
	for _, e := range p.Endpoints() {
		before := old.Lookup(e.Backend.URI, e.Addr)
		e.leases = before.leases
		e.down.Store(before.down.Load())
		e.slowStart.Store(before.slowStart.Load())
		e.nextLease.Store(before.nextLease.Load())
		e.turn.Store(before.turn.Load())
	}
	p.round.Store(old.round.Load())
	outage.Continue(StatsOf(p.backends), outage.Keep(StatsOf(old.backends)))
	isNew := func(b *Backend) bool {
		return !slices.ContainsFunc(old.backends, func(o *Backend) bool { return o.URI == b.URI })
	}
	if p.o.OnAvailability != nil && !slices.ContainsFunc(p.backends, isNew) {
		_, unavailable := old.Snapshot()
		p.RestoreAvailability(unavailable)
	}
	p.family = old.family
	p.family.update(func(pools []*Pool) []*Pool { return append(pools, p) })
}
