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
// drained already. It probes the other backends where that is safe, and changes no drain.
func (d *Drains) CheckFallbacks(ctx context.Context, uri, service string) []api.Fallback {
	d.mu.Lock()
	backends := d.backends
	leaving, _ := d.existing(subject{uri, service}) // An unknown backend leaves no service.
	owners, isOut := oneForEachPool(leaving), drainedOrIn(leaving)
	isLast := len(d.strandedBy(leaving)) > 0
	d.mu.Unlock()
	if isLast {
		d.Discover(uri, service) // A replica that has just started is not in the DNS cache.
	}

	indexes := make(map[string][]int) // the positions of each service's backends
	for i, b := range backends {
		indexes[b.Service] = append(indexes[b.Service], i)
	}
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	found, markDown := make([][]api.Replacement, len(backends)), make([]func(), len(backends))
	var checks sync.WaitGroup
	started := 0
	for _, m := range owners {
		for _, i := range indexes[m.Service] {
			started++
			mayProbe := started <= maxProbed
			checks.Go(func() { found[i], markDown[i] = backends[i].Replacements(ctx, isOut, mayProbe) })
		}
	}
	checks.Wait()

	list := make([]api.Fallback, len(owners))
	for i, m := range owners {
		list[i].Service = cmp.Or(m.Pool, m.Service)
		for _, j := range indexes[m.Service] {
			list[i].Servers = append(list[i].Servers, found[j]...)
		}
		// A standby may be stopped on purpose. It is marked down, and raises an alarm, only if the service would need it.
		if !slices.ContainsFunc(list[i].Servers, func(r api.Replacement) bool { return r.Fitness != api.Unfit }) {
			for _, j := range indexes[m.Service] {
				markDown[j]()
			}
		}
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	stranded := d.strandedBy(leaving)
	for i, m := range owners {
		list[i].NeedsForce = stranded[m.Service]
		list[i].CanRelay = slices.ContainsFunc(indexes[m.Service], func(j int) bool { return backends[j].CanRelayWithout(isOut) })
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
