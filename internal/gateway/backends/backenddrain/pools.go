package backenddrain

import (
	"cmp"
	"slices"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A named pool has one drain for each server, whichever of its services or paths the operator has named. A reload can
// remove that service or path, so the pool gets a copy of the order under its own name. In turn, a service that leaves
// the pool gets a copy of the pool's order.

// copyFor returns a copy of o for the server of m in the given service. The copy of a drain has the next version, so
// that it stays in force when o lapses.
func (o order) copyFor(m match, service string) order {
	o.subject = subject{cmp.Or(api.AddressOf(m.uri()), m.uri()), service}
	if o.isDrain() {
		o.Version++
	}
	return o
}

// copyToPools gives each pool the orders that reach it through a service or a path. d.mu must be held.
func (d *Drains) copyToPools() {
	if !slices.ContainsFunc(sorted(d.local, d.shared), order.isDrain) {
		return // Undrains matter only while there is a drain.
	}
	for _, set := range []orders{d.local, d.shared} {
		for _, o := range sorted(set) {
			isAddress := api.IsAddress(o.URI)
			if isAddress && o.Service == "" {
				continue // It depends on no service.
			}
			for _, m := range d.matches(o.subject) {
				if m.Pool == "" || isAddress && o.Service == m.Pool || o.isDrain() && !m.exists() {
					continue
				}
				if c := o.copyFor(m, m.Pool); c.subject != o.subject {
					set.merge(c)
				}
			}
		}
	}
}

// copiesForLeavers returns copies of the pools' orders in set, for the services that a reload has taken out of those
// pools. previous has the backends before the reload. d.mu must be held.
func (d *Drains) copiesForLeavers(set orders, previous []Backend) orders {
	copies := orders{}
	if len(set) == 0 {
		return copies
	}
	formerPool, isPool := make(map[string]string), make(map[string]bool)
	for _, b := range previous {
		if b.Pool != "" {
			formerPool[d.newName(b.Service)], isPool[b.Pool] = b.Pool, true
		}
	}
	for _, o := range set {
		if !isPool[o.Service] {
			continue
		}
		for _, m := range d.matches(subject{URI: o.URI}) {
			if formerPool[m.Service] == o.Service && m.Pool != o.Service {
				copies.merge(o.copyFor(m, cmp.Or(m.Pool, m.Service)))
			}
		}
	}
	return copies
}
