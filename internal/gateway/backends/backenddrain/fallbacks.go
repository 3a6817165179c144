package backenddrain

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"
)

const (
	checkTime = 700 * time.Millisecond // checkTime is how long CheckFallbacks waits for its probes.
	maxProbed = 32                     // maxProbed is how many backends it probes, since each probe takes a file descriptor.
)

// CheckFallbacks returns what is left to each service or pool on this member without the backend uri, which may be
// drained already. It probes the other backends where that is safe, changes no drain, and marks none of them down.
// Before it finds that a drain needs force it refreshes DNS, once, since a replica that has just started is not cached.
func (d *Drains) CheckFallbacks(ctx context.Context, uri, service string) []api.Fallback {
	d.mu.Lock()
	leaving, _ := d.existing(subject{uri, service}) // An unknown backend leaves no service.
	isLast := len(d.strandedBy(leaving)) > 0
	d.mu.Unlock()
	if !isLast {
		if list := d.fallbacks(ctx, leaving); !slices.ContainsFunc(list, func(f api.Fallback) bool { return f.NeedsForce }) {
			return list
		}
	}
	d.Discover(uri, service)
	return d.fallbacks(ctx, leaving)
}

// fallbacks checks the servers that the services in leaving have besides those.
func (d *Drains) fallbacks(ctx context.Context, leaving []match) []api.Fallback {
	d.mu.Lock()
	backends := d.backends
	d.mu.Unlock()
	owners, isOut := oneForEachPool(leaving), drainedOrIn(leaving)
	indexes := make(map[string][]int) // the positions of each service's backends
	for i, b := range backends {
		indexes[b.Service] = append(indexes[b.Service], i)
	}
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	found, absent := make([][]api.Replacement, len(backends)), make([][]*upstream.Endpoint, len(backends))
	var checks sync.WaitGroup
	started := 0
	for _, m := range owners {
		for _, i := range indexes[m.Service] {
			started++
			mayProbe := started <= maxProbed
			checks.Go(func() { found[i], absent[i] = backends[i].Replacements(ctx, isOut, mayProbe) })
		}
	}
	checks.Wait()

	d.mu.Lock()
	defer d.mu.Unlock()
	list, stranded := make([]api.Fallback, len(owners)), d.strandedBy(leaving)
	for i, m := range owners {
		f := api.Fallback{Service: cmp.Or(m.Pool, m.Service)}
		var gone []*upstream.Endpoint
		for _, j := range indexes[m.Service] {
			f.Servers, gone = append(f.Servers, found[j]...), append(gone, absent[j]...)
		}
		f.CanRelay = slices.ContainsFunc(indexes[m.Service], func(j int) bool { return backends[j].CanRelayWithout(isOut, gone...) })
		mayWork := slices.ContainsFunc(f.Servers, func(r api.Replacement) bool { return r.Fitness != api.Unfit })
		f.NeedsForce = !f.CanRelay && (stranded[m.Service] || !mayWork)
		list[i] = f
	}
	return list
}

// oneForEachPool returns the first match of each service, but only one for all the services that share their backends.
func oneForEachPool(all []match) (list []match) {
	services, states := make(map[string]bool), make(map[*upstream.BackendState]bool)
	for _, m := range all {
		if !services[m.Service] && !states[m.BackendState] {
			list = append(list, m)
		}
		services[m.Service], states[m.BackendState] = true, true
	}
	return list
}
