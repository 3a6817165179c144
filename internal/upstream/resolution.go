package upstream

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A resolution is an immutable list of a pool's endpoints, built from the DNS answers at one moment.
type resolution struct {
	endpoints []*Endpoint // the endpoints in the latest DNS answers, in the order of the backends
	retired   []*Endpoint // endpoints that have left the DNS, but still have leases or sticky sessions

	// These lists classify the addresses that only earlier DNS answers had; see omitted.go.
	omitted    []*Endpoint // missing from answers that seem partial
	removed    []*Endpoint // missing from a complete answer
	failed     []*Endpoint // missing and down, so unused until DNS lists them again
	candidates []*Endpoint // the concatenation of the fields endpoints, omitted and removed

	byBackend  []backendEndpoints
	index      *index     // nil for a small pool
	unresolved []*Backend // backends whose name has no address
	at         time.Time
}

// A backendEndpoints lists the endpoints of one backend, grouped by whether DNS still returns their addresses.
type backendEndpoints struct {
	endpoints, retired, omitted []*Endpoint
	dead                        []*Endpoint // endpoints that are down, and missing from a DNS answer that seems incomplete
}

// of returns the endpoints that belong to b. There are none if b is not configured.
func (r *resolution) of(b *Backend) backendEndpoints {
	if b.Index < 0 {
		return backendEndpoints{}
	}
	return r.byBackend[b.Index]
}

// all returns every endpoint whose state the pool remembers. The result may contain duplicates.
func (r *resolution) all() []*Endpoint { return slices.Concat(r.endpoints, r.retired, r.failed) }

// resolveInterval is how long a pool caches its endpoint list. Most picks therefore need not take the resolver's lock.
// It is short compared with the second between two DNS lookups.
const resolveInterval = 250 * time.Millisecond

// current returns the cached resolution, and rebuilds it first if it has expired.
func (p *Pool) current() *resolution {
	r := p.resolved.Load()
	if len(r.endpoints) == 0 {
		p.resolving.Lock() // wait for the rebuild, since a stale empty list would fail the request
	} else if !p.isResolutionStale(r) || !p.resolving.TryLock() {
		return r
	}
	defer p.resolving.Unlock()
	old := p.resolved.Load()
	if p.isUpToDate(old) {
		p.extendResolution()
		return old
	}
	r = p.renew(old)
	if !slices.Equal(r.endpoints, old.endpoints) || r.changesOmitted(old) {
		p.health.wake() // new endpoints need a first probe, and a failed endpoint needs probes once it has an alternative
	}
	return r
}

func (p *Pool) isResolutionStale(r *resolution) bool {
	return int64(time.Since(p.created)) >= p.resolvedUntil.Load() ||
		slices.ContainsFunc(r.unresolved, func(b *Backend) bool { return len(b.Addrs()) > 0 })
}

func (p *Pool) extendResolution() {
	p.resolvedUntil.Store(int64(time.Since(p.created) + resolveInterval))
}

// isUpToDate reports whether rebuilding r would give the same result.
func (p *Pool) isUpToDate(r *resolution) bool {
	return len(r.retired)+len(r.failed) == 0 && !slices.ContainsFunc(p.backends, func(b *Backend) bool {
		addrs, omitted := p.addresses(b)
		return len(omitted) > 0 || !slices.EqualFunc(r.of(b).endpoints, addrs, func(e *Endpoint, addr netip.AddrPort) bool { return e.Addr == addr })
	})
}

// renew rebuilds, stores and returns the pool's endpoint list from the current DNS answers. Endpoints that are in old
// keep their state.
func (p *Pool) renew(old *resolution) *resolution {
	r := p.resolve(old)
	p.resolved.Store(r)
	p.extendResolution()
	r.rerankAll()
	return r
}

// resolve builds the endpoint list from the current addresses of all backends. Endpoints keep their health and counters
// from the previous list, old, which may date from before a reload.
func (p *Pool) resolve(old *resolution) *resolution {
	r := &resolution{at: time.Now(), byBackend: make([]backendEndpoints, len(p.backends))}
	known, inUse := make(map[endpointKey]*Endpoint), make(map[*BackendState][]*Endpoint)
	for _, e := range old.all() {
		if known[e.key()] == nil {
			known[e.key()] = e
		}
		if e.Leases() > 0 || r.at.Sub(e.adopted) < resolveInterval {
			inUse[e.Backend.BackendState] = append(inUse[e.Backend.BackendState], e)
		}
	}
	placed := make(map[endpointKey]bool) // the endpoints that r has already, as listed or retired
	for i, b := range p.backends {
		place := func(list *[]*Endpoint, addr netip.AddrPort) {
			if key := b.keyAt(addr); !placed[key] {
				*list, placed[key] = append(*list, b.endpointAt(addr, known)), true
			}
		}
		s := &r.byBackend[i]
		addrs, omitted := p.addresses(b)
		for _, addr := range addrs {
			place(&s.endpoints, addr)
		}
		if len(addrs) == 0 {
			r.unresolved = append(r.unresolved, b)
		} else {
			r.addOmitted(b, addrs[0].Port(), omitted, known, placed)
		}
		for _, e := range inUse[b.BackendState] {
			place(&s.retired, e.Addr)
		}
		r.endpoints, r.retired, r.omitted = append(r.endpoints, s.endpoints...), append(r.retired, s.retired...), append(r.omitted, s.omitted...)
	}
	r.candidates = slices.Concat(r.endpoints, r.omitted, r.removed)
	if len(known) > 0 {
		p.noteArrivals(r.candidates, old.candidates)
	}
	r.index = newIndex(r, p.o.Policy)
	return r
}

// noteArrivals marks the endpoints that a reload or DNS has added as untested, if the pool has active checks.
func (p *Pool) noteArrivals(endpoints, before []*Endpoint) {
	changed := len(endpoints) != len(before)
	known := SetOf(before)
	for _, e := range endpoints {
		if known.Has(e) {
			continue
		}
		changed = true
		e.untested.Store(p.o.ActiveChecks)
	}
	if changed {
		p.noteRoutingChange()
	}
}

// endpointAt returns the endpoint of b at addr. If known has that endpoint, its state is reused.
func (b *Backend) endpointAt(addr netip.AddrPort, known map[endpointKey]*Endpoint) *Endpoint {
	switch e := known[b.keyAt(addr)]; {
	case e == nil:
		return newEndpoint(b, addr, &meter{stats: b.At(addr)})
	case e.Backend == b:
		return e
	default:
		return &Endpoint{Backend: b, Addr: addr, endpointState: e.endpointState}
	}
}

func find(list []*Endpoint, b *Backend, addr netip.AddrPort) *Endpoint {
	for _, e := range list {
		if e.Backend.BackendState == b.BackendState && e.Addr == addr {
			return e
		}
	}
	return nil
}

// A backend that fails may have moved to another address. So a failure triggers a new DNS lookup, and a client that has
// no other endpoint left waits for the result instead of getting an error.

// lookUpAgain asks the resolver to repeat the DNS lookup for e after a failure, and refreshes the endpoint list when
// the lookup ends.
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

// Discover repeats the backend's DNS lookup immediately, and probes its new addresses. It waits for both until ctx is
// done.
func (b *Backend) Discover(ctx context.Context) {
	p, known := b.pool, SetOf(b.endpoints())
	if p.o.Resolver != nil && b.Index < len(p.o.Hosts) {
		p.o.Resolver.Renew(ctx, p.o.Hosts[b.Index])
	}
	p.refresh()
	var probes sync.WaitGroup
	for _, e := range b.endpoints() {
		isIdleStandby := known.Has(e) && e.Up() // It may be stopped on purpose, and a probe would raise its alarm.
		if e.Untested() || !e.hasWorked() && !isIdleStandby {
			probes.Go(func() { _ = e.Recheck(ctx) }) // ignore the error: Recheck stores the result in the endpoint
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

// waitsForLookup reports whether the client, whose attempts have failed, should wait for a pending DNS lookup. If so,
// it excludes the endpoints that the client has tried, which would otherwise be picked again after the wait.
func (a Admission) waitsForLookup() bool {
	l := a.lease
	if l.Err() == nil || !l.pool.awaitsLookup.Load() {
		return false
	}
	l.retry.skipped, l.retry.failed = SetOf(slices.Concat(l.retry.skipped.list, l.retry.failed.list)), Set{}
	return true
}
