package backenddrain

import (
	"maps"
	"slices"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// Release 1.9.0 stores and passes on an order for a host and port, but applies only orders for URIs. So an order for a
// host and port leaves this process together with its expansions: a copy for each URI that has that host and port.
// Expansions are never stored here, where one that lapses would end the drain of the host and port for its URI.

// isHostPort reports whether s names a host and port, with no scheme.
func (s subject) isHostPort() bool { return api.IsAddress(s.URI) && !unixsock.InURI(s.URI) }

// expanded returns the orders of set with their expansions, the oldest first. The latest orders are expanded first, as
// far as maxOrders allows. d.mu must be held.
func (d *Drains) expanded(set orders) []order {
	all := maps.Clone(set)
	for _, o := range slices.Backward(sorted(set)) {
		if !o.isHostPort() {
			continue
		}
		for _, m := range d.matches(o.subject) {
			expansion := o
			if expansion.URI = m.uri(); api.AddressOf(expansion.URI) == o.URI && len(all) < maxOrders {
				all.merge(expansion)
			}
		}
	}
	return sorted(all)
}

// origin returns the order in s of which o is an expansion, or else o.
func (s orders) origin(o order) order {
	if whole, ok := s[subject{api.AddressOf(o.URI), o.Service}]; ok && whole.isHostPort() && whole.Version == o.Version {
		return whole
	}
	return o
}

// mergeExpanded merges a result of [Drains.expanded] into s, without the expansions.
func (s orders) mergeExpanded(list []order) {
	all := orders{}
	for _, o := range list {
		all.merge(o)
	}
	for _, o := range list {
		s.merge(all.origin(o))
	}
}
