package origin

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// matchesWildcard reports whether pattern is an origin with a wildcard host that covers the canonical origin o.
func matchesWildcard(pattern string, o []byte) bool {
	scheme, authority, _ := bytes.Cut(o, []byte("://"))
	if len(pattern) < len(scheme) || pattern[:len(scheme)] != string(scheme) {
		return false
	}
	domain, ok := strings.CutPrefix(pattern[len(scheme):], "://"+http1.WildcardPrefix)
	return ok && http1.MatchWildcard(domain, authority) != nil
}

// wildcardConstraint returns the constraint with the longest wildcard host that covers o, or nil.
func (p *Policy) wildcardConstraint(o []byte) (longest *Constraint) {
	for i := range p.Constraints {
		if c := &p.Constraints[i]; matchesWildcard(c.Origin, o) && (longest == nil || len(c.Origin) > len(longest.Origin)) {
			longest = c
		}
	}
	return longest
}

// isBalancerPage reports whether o is the origin of a balance URI.
func (p *Policy) isBalancerPage(o []byte) bool {
	return slices.ContainsFunc(p.Balance, func(balancer string) bool { return balancer == string(o) || matchesWildcard(balancer, o) })
}

// CoversPage reports whether the accept URI has a wildcard host that matches the canonical origin page. Such a page
// counts as the service's own only in requests to the page's own host.
func (p *Policy) CoversPage(page string) bool { return matchesWildcard(p.Accept, []byte(page)) }
