package members

import (
	"context"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// HasRoundRobinBalancers reports whether a configuration has balancers, and DNS gives their clients another address to try
// for each of them. It waits for name servers for a second at most.
func HasRoundRobinBalancers(ctx context.Context, c *conf.Config, names *resolver.Resolver) (found bool) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, s := range c.Services {
		if s.Type != "balancer" {
			continue
		}
		for _, accept := range s.Accepts {
			if accept.URI.IsWildcard() {
				return false
			}
			if addrs, _ := names.Lookup(ctx, accept.URI.Host); !areSeveralHosts(addrs) {
				return false
			}
			found = true
		}
	}
	return found
}

// areSeveralHosts takes one IPv4 and one IPv6 address for a single host.
func areSeveralHosts(addrs []netip.Addr) bool {
	return len(addrs) > 2 || len(addrs) == 2 && addrs[0].Is4() == addrs[1].Is4()
}
