package backenddrain

import (
	"slices"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"
)

// Predicate returns a function that reports whether the backend uri of a service is drained now. For a backend that
// only a reload would add, it reports whether a drain names its URI or its host and port.
func (d *Drains) Predicate() func(service, uri string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	all, configured := sorted(d.local, d.shared), make(map[subject]bool)
	for _, b := range d.backends {
		current, _ := b.Addresses()
		takesClients := len(current) == 0 || slices.ContainsFunc(current, func(e *upstream.Endpoint) bool { return !e.Drained() })
		configured[subject{b.ListedAs, b.Service}] = b.Drained() || !takesClients
	}
	return func(service, uri string) bool {
		if isDrained, ok := configured[subject{uri, service}]; ok {
			return isDrained
		}
		address := api.AddressOf(uri)
		for _, o := range slices.Backward(all) {
			if (o.Service == "" || o.Service == service) && (o.URI == uri || o.URI == address) {
				return o.isDrain()
			}
		}
		return false
	}
}
