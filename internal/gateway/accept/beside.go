package accept

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
)

// The router gives /chat;jsessionid=1 and /chat&x to the accept /chat. For a server at which only a slash ends a segment,
// these paths lie beside /chat, in the site above it. A client can name no page of that site in this way, and can reach only
// a handler for all unknown paths. So the reading counts only at a backend that serves the site above.

// bySlashes returns the route of the path for such a server. r is its route at h. Either may be nil.
func (h *host) bySlashes(path []byte, kind resolve.Kind, r *front.Route) *front.Route {
	if r != nil && isBeside(path, r) {
		return h.above(r, kind)
	}
	return r
}

// keepsPath reports whether r, the route of the path at h, has the path whichever way its backend reads it. r may be nil.
func (s *ownerSearch) keepsPath(h *host, r *front.Route) bool {
	return r != nil && (!isBeside(s.path, r) || s.isOwnService(r) && !s.servesSiteAbove(h))
}

// servesPath reports whether the path stays at h, in r or above it. r is its route there, and may be nil.
func (s *ownerSearch) servesPath(h *host, r *front.Route) bool {
	return s.keepsPath(h, r) || h.bySlashes(s.path, s.kind, r) != nil
}

// isBeside reports whether path, which r covers, goes on after the path of r without a slash.
func isBeside(path []byte, r *front.Route) bool {
	return len(path) > len(r.Path) && !below(path, strings.TrimSuffix(r.Path, "/"))
}

// isOwnService reports whether r leads to the service that has the request. Behind a balancer, that is not known yet.
func (s *ownerSearch) isOwnService(r *front.Route) bool {
	a, b := r.Ownership, s.own.Ownership
	return s.own.Balancer == nil && a != nil && b != nil && (a.Service == b.Service || s.balancesOwn(r))
}

// servesSiteAbove reports whether any accept above the path leads to the backend of the request: at h, which may be nil, or
// at another host that matches. Those in between may have no backend, such as an http.response that hides a part of the site.
func (s *ownerSearch) servesSiteAbove(h *host) bool {
	leadsThere := func(h *host) bool {
		return h != nil && h.bindings.find(s.path, func(b *binding) bool {
			return below(s.path, strings.TrimSuffix(b.path, "/")) && s.mayShareBackend(b.route)
		}) != nil
	}
	found := leadsThere(h)
	s.hostsByName(s.authority, func(hosts []*host) bool {
		found = found || slices.ContainsFunc(hosts, leadsThere)
		return !found
	})
	return found
}

// mayShareBackend reports whether r may lead to the backend of the request. That of a service on other members is unknown.
func (s *ownerSearch) mayShareBackend(r *front.Route) bool {
	if r.Balancer != nil {
		return len(s.behind[r]) == 0 || slices.ContainsFunc(s.behind[r], s.mayShareBackend)
	}
	return r.Ownership.SharesBackend(s.own.Ownership)
}
