package accept

import (
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// acmeChallenges is the path of ACME HTTP challenges. It may always fall back to an accept for any host, because
// another ACME client may serve it there.
const acmeChallenges = "/.well-known/acme-challenge/"

// fallBack continues [routes.find] after the exact host, which may be nil, has failed to match. It tries localhost for
// a loopback address, then the wildcard hosts from the longest to the shortest, and then the accepts for any host.
func (t *routes) fallBack(exact *host, authority, path []byte, kind resolve.Kind, skipped func(*host)) (h *host, route *front.Route, rest []byte) {
	claimed := false // set once a more specific host rules out falling back, except to internal routes
	pass := func(h *host) {
		claimed = claimed || t.noFallback && h != nil && h.hasOwnService && !matches(acmeChallenges, path)
	}
	serves := func(candidate *host) bool {
		if h = candidate; h == nil {
			return false
		}
		if route, rest = h.choose(path, kind); route != nil && (!claimed || isInternal(route)) {
			return true
		}
		if pass(h); skipped != nil {
			skipped(h)
		}
		return false
	}
	if serves(t.others[string(authority)]) { // an alias such as localhost counts as an exact match
		return h, route, rest
	}
	pass(exact)
	if len(t.wildcards) > 0 {
		for domain, ok := http1.CutLabel(authority); ok; domain, ok = http1.CutLabel(domain) {
			if serves(t.wildcards[string(domain)]) {
				return h, route, rest
			}
		}
	}
	if serves(t.others[""]) {
		return h, route, rest
	}
	return nil, nil, nil
}

// isInternal reports whether the URI of r addresses the gateway itself rather than a website: a tunnel endpoint, or a
// balancer's target. kz:host.fallback never hides such a route, and such a route hides no other.
func isInternal(r *front.Route) bool {
	return r.Rendezvous != nil || r.Origins != nil && len(r.Origins.Balance) > 0
}
