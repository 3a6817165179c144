package members

import (
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
)

// AvailablePeers counts the other members that can take over this member's clients. A member is ready if it is up and
// linked and, if this member uses a balancer, offers a balancer target. Any other member that is up is delayed: it may
// become ready as soon as its link, reverse tunnel or backend recovers. The adverts of every release contain this
// information.
func (s *State) AvailablePeers() (ready, delayed int) {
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

// templateHashVariable names the environment variable that holds the label pod-template-hash if the member is a pod of
// a Kubernetes Deployment. The hash is part of the name of each pod with the same template. It cannot be a
// configuration option, because pods of all revisions read the same file.
const templateHashVariable = "KZFAST_POD_TEMPLATE_HASH"

// IsRollingOut reports whether a Kubernetes Service routes both to pods of this member's revision and to pods of
// another, so that a client that moves now may arrive at the pod that stops next. A draining pod counts until its
// linger is over.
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
