package dryrun

import (
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
)

// Removals returns the services and the listening addresses of now that next lacks.
func Removals(now, next *Plan) (services, addresses []string) {
	kept := next.names()
	for _, s := range now.Services {
		if !kept[s.Name] {
			services = append(services, s.Name)
		}
	}
	return services, report.Without(now.Addresses, next.Addresses)
}

// RemovedSince returns the services that had one of the routes of the process before an upgrade, and that now lacks.
func RemovedSince(routes []wire.Route, now *Plan) (services []string) {
	seen := now.names()
	for _, r := range routes {
		if !seen[r.Service] {
			seen[r.Service], services = true, append(services, r.Service)
		}
	}
	return services
}

// DrainWarnings returns a warning for each service of next whose backends are all drained in the running generation g.
func DrainWarnings(g *Generation, next *Plan) (warnings []string) {
	isDrained := g.Drains.Predicate()
	for _, s := range next.Services {
		takesClients := func(uri string) bool { return !isDrained(s.Name, uri) }
		if len(s.Backends) > 0 && !slices.ContainsFunc(s.Backends, takesClients) {
			warnings = append(warnings, fmt.Sprintf(
				"service %s has only drained backends for its new clients; end a drain with 'kzfast undrain --backend %s', or add a backend", s.Name, s.Backends[0]))
		}
	}
	return warnings
}
