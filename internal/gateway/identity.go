package gateway

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
)

// A serviceIdentity is what a service is recognized by in another configuration, where it may have another name.
type serviceIdentity struct {
	name, kind        string
	accepts, connects []string
}

func identityOf(c *conf.Service) serviceIdentity {
	id := serviceIdentity{name: c.Name, kind: c.Type}
	for _, a := range c.Accepts {
		id.accepts = append(id.accepts, a.URI.String())
	}
	for _, u := range c.Connects {
		id.connects = append(id.connects, u.String())
	}
	return id
}

func identitiesOf(cfg *conf.Config) (list []serviceIdentity) {
	for c := range cfg.Started {
		list = append(list, identityOf(c))
	}
	return list
}

// A likeness is the evidence that two services of different configurations are the same one. The strongest is first.
type likeness uint8

const (
	sameNameAndAccept    likeness = iota
	sameAcceptAndBackend          // it was renamed, and its clients and their connections stay
	sameName                      // its clients must come to another address
	sameAccept                    // it was renamed, and has other backends or none
	unrelated
)

func (a *serviceIdentity) likeness(b *serviceIdentity) likeness {
	name, accept := a.name == b.name, intersect(a.accepts, b.accepts)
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

// formerNames returns, by the name of each service in next, the name that it has in old. A new service has no entry, and
// no two services have the same former name.
func formerNames(old, next []serviceIdentity) map[string]string {
	candidates := make(map[string][]*serviceIdentity) // by name and by accept URI
	for i := range old {
		for _, key := range old[i].keys() {
			candidates[key] = append(candidates[key], &old[i])
		}
	}
	former, taken := make(map[string]string), make(map[string]bool)
	for wanted := range unrelated {
		for _, s := range next {
			for _, key := range s.keys() {
				for _, o := range candidates[key] {
					if _, found := former[s.name]; !found && !taken[o.name] && s.likeness(o) == wanted {
						former[s.name], taken[o.name] = o.name, true
					}
				}
			}
		}
	}
	return former
}

func (a *serviceIdentity) keys() []string { return append([]string{a.name}, a.accepts...) }
