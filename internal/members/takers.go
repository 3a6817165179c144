package members

import (
	"slices"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
)

// Takers counts the other members to which the clients of this one can go. ready are those that are up and linked, and
// that offer a balancer's target if this member uses a balancer. delayed are the others that are up: they may be ready in a moment,
// when their link, tunnel or backend is back. Members of every release advertise what this needs.
func (s *State) Takers() (ready, delayed int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isBalanced := UsesBalancer(s.active.Config)
	for _, o := range s.others {
		switch {
		case o.advert == nil || o.advert.State != balance.Up:
		case o.unlinked, isBalanced && !hasTarget(o.advert):
			delayed++
		default:
			ready++
		}
	}
	return ready, delayed
}

func hasTarget(a *balance.Advert) bool {
	return slices.ContainsFunc(a.Entries, func(e balance.Entry) bool { return len(e.Targets) > 0 })
}

// UsesBalancer reports whether a configuration has a balancer, or a service behind one.
func UsesBalancer(c *conf.Config) bool {
	return slices.ContainsFunc(c.Services, func(s *conf.Service) bool { return s.Type == "balancer" || len(s.Balances) > 0 })
}
