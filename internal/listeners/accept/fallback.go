package accept

import (
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// acmeChallenges is open to every host, because another ACME client may answer there through an accept for any host.
const acmeChallenges = "/.well-known/acme-challenge/"

// fallBack continues [routes.find] after the exact host, which may be nil: with localhost for its addresses, the wildcards
// from the longest to the shortest, and the accepts for any host.
func (t *routes) fallBack(exact *host, authority, path []byte, kind resolve.Kind, skipped func(*host)) (h *host, route *front.Route, rest []byte) {
	claimed := false // a better match has kept the request from all but internal routes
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
	if serves(t.others[string(authority)]) { // which is as exact as the address itself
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

// isInternal reports whether the URI of r is an address of the gateway rather than of a site: a tunnel endpoint, or where
// balancers send clients. kz:host.fallback does not hide such a route, and it hides no other.
func isInternal(r *front.Route) bool {
	return r.Meeting != nil || r.Origins != nil && len(r.Origins.Balance) > 0
}
