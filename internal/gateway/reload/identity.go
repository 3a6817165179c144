package reload

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
)

// An Identity holds the properties by which a service is recognized in another configuration, even if it was renamed.
type Identity struct {
	Name    string
	Accepts []string

	kind     string
	connects []string
}

// IdentityOf returns the identity of a configured service.
func IdentityOf(c *conf.Service) Identity {
	id := Identity{Name: c.Name, Accepts: AcceptsOf(c), kind: c.Type}
	for _, u := range c.Connects {
		id.connects = append(id.connects, u.String())
	}
	return id
}

// AcceptsOf returns the accept URIs of a service.
func AcceptsOf(c *conf.Service) (list []string) {
	for _, a := range c.Accepts {
		list = append(list, a.URI.String())
	}
	return list
}

// IdentitiesOf returns the identities of all services that cfg starts.
func IdentitiesOf(cfg *conf.Config) (list []Identity) {
	for c := range cfg.Started {
		list = append(list, IdentityOf(c))
	}
	return list
}

// A likeness ranks the evidence that two services of different configurations are the same. Lower values are stronger.
type likeness uint8

const (
	sameNameAndAccept    likeness = iota
	sameAcceptAndBackend          // The service was only renamed.
	sameName                      // The service has moved to another address.
	sameAccept                    // The service was renamed, and has other backends or none.
	unrelated
)

func (a *Identity) likeness(b *Identity) likeness {
	name, accept := a.Name == b.Name, intersect(a.Accepts, b.Accepts)
	switch {
	case name && accept:
		return sameNameAndAccept
	case accept && a.kind == b.kind && intersect(a.connects, b.connects):
		return sameAcceptAndBackend
	case name:
		return sameName
	case accept && a.kind == b.kind:
		return sameAccept
	}
	return unrelated
}

func intersect(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

// FormerNames maps the name of each service in next to its name in old. A new service has no entry, and no two services
// have the same former name.
func FormerNames(old, next []Identity) map[string]string {
	candidates := make(map[string][]*Identity) // Each old service is listed under its name and its accept URIs.
	for i := range old {
		for _, key := range old[i].keys() {
			candidates[key] = append(candidates[key], &old[i])
		}
	}
	former, taken := make(map[string]string), make(map[string]bool)
	for level := range unrelated {
		for _, s := range next {
			for _, key := range s.keys() {
				for _, o := range candidates[key] {
					if _, found := former[s.Name]; !found && !taken[o.Name] && s.likeness(o) == level {
						former[s.Name], taken[o.Name] = o.Name, true
					}
				}
			}
		}
	}
	return former
}

func (a *Identity) keys() []string { return append([]string{a.Name}, a.Accepts...) }

// IdentitiesOfRoutes returns the identities of the services that the routes of a snapshot belong to.
func IdentitiesOfRoutes(routes []wire.Route) (list []Identity) {
	for _, r := range routes { // The routes of one service are adjacent.
		if len(list) == 0 || list[len(list)-1].Name != r.Service {
			list = append(list, Identity{Name: r.Service, connects: r.Connects})
		}
		id := &list[len(list)-1]
		id.Accepts = append(id.Accepts, r.Accept)
		if r.Rules != nil {
			id.kind = r.Rules.Type
		}
	}
	return list
}
