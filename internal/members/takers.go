package members

import (
	"slices"
	"strings"
	"time"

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

// templateHashVariable has the label pod-template-hash if the member is a pod of a Kubernetes Deployment. The hash is
// part of the name of each pod with the same template. It is no option, because pods of all revisions read one file.
const templateHashVariable = "KZFAST_POD_TEMPLATE_HASH"

// IsRollingOut reports whether a Service leads both to pods of this member's revision and to others, so that a client
// that moves now may arrive at a pod that stops next. A draining pod gets clients until its linger is over.
func (m *Members) IsRollingOut(linger time.Duration) bool {
	if m.templateHash == "" {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var same, different bool
	for _, o := range m.others {
		if o.advert != nil && (o.state == balance.Up || o.state == balance.Draining && time.Since(o.since) < linger) {
			isSibling := strings.Contains(o.name, m.templateHash)
			same, different = same || isSibling, different || !isSibling
		}
	}
	return same && different
}
