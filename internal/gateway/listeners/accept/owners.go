package accept

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// A backend may interpret a request's host or path differently from the router, for example by ignoring case or the
// port. This file finds the request's owners: the other accepts that would match under such an interpretation, and
// whose rules therefore apply too. publichost.go continues the search for a forwarded host.

// OwnershipOf returns [front.Route].Ownership for r, the route of the accept a. earlier holds the routes already built
// for the service c.
func OwnershipOf(r *front.Route, c *conf.Service, a *conf.Accept, earlier []*front.Route) *resolve.Ownership {
	service, limits := cmp.Or(c.Site, c), r.Options.Clients
	o := &resolve.Ownership{Service: service.Name, IsForHTTPProxy: c.Site != nil, IsForAnyHost: a.URI.Anywhere()}
	if service.Name == "" {
		o.Service = service.Pos.String()
	}
	if len(earlier) > 0 {
		o.Backends = earlier[0].Ownership.Backends
	} else {
		o.Backends = backendsOf(c)
	}
	o.Restricts = r.NeedsLogin() || limits != nil || len(service.CrossSite) > 0 || r.MaxBody > 0 || r.RefusalStatus != 0
	switch p := service.HTTPProxy; {
	case p == nil && c.ConnectOptions.NoOrigin && r.Request.BehindGateway: // the outer gateway's X-Forwarded-Host is passed on
		o.PassedHosts = (&headers.Rules{Edit: r.Request.Edit}).PassedHosts(headers.Hosts{Any: true})
	case p == nil: // any other proxy service replaces both forwarding headers
	case p.UseForwarded != mode.Inject && len(c.AcceptOptions.TrustedProxies) == 0:
		o.PassedHosts = r.Request.PassedHosts(headers.Hosts{Any: true})
	default:
		o.PassedHosts = r.Request.PassedHosts(r.Hosts)
	}
	o.PassedHosts.NeedsTrust = r.Request.FiltersForwarding && !r.Request.BehindGateway
	return o
}

// backendsOf returns the addresses of the HTTP and WebSocket backends of c, sorted. All names of the loopback interface
// count as one.
func backendsOf(c *conf.Service) (addrs []string) {
	for _, u := range c.Connects {
		if ip, err := netip.ParseAddr(u.Host); err == nil && (ip.IsLoopback() || ip.IsUnspecified()) {
			u.Host = "localhost"
		}
		if !u.Raw() {
			addrs = append(addrs, cmp.Or(u.Socket, u.Authority()))
		}
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// A claimant is an accept whose access rules may also apply to requests that other routes serve.
type claimant struct {
	binding
	depth int // the number of segments in its path
}

// mayOwn reports whether r has any rule that can apply to the requests of other routes. A route that serves only the
// resumable WebSockets of an http.proxy has none, because the http.proxy's own route represents it.
func mayOwn(r *front.Route) bool {
	return r.Ownership != nil && (r.Ownership.Restricts || len(r.Ownership.Backends) > 0) && !r.OnlyResumable
}

// routesBehind returns one route of each local service that is a target of the balancer and may own requests.
func routesBehind(ls *Listeners, balancer conf.URI) (behind []*front.Route) {
	for _, s := range ls.Config.BalancedBy(balancer) {
		i := slices.IndexFunc(s.Accepts, func(a *conf.Accept) bool { return balance.ClassOf(a.URI.Scheme) == balance.ClassOf(balancer.Scheme) })
		if i < 0 || s.Tolerated != "" {
			continue
		}
		if r, err := ls.RouteFor(s, s.Accepts[i]); err == nil && mayOwn(r) {
			behind = append(behind, r)
		}
	}
	return behind
}

// restrictsClients reports whether r restricts its clients, by a login, by its client CAs, or by allowed and denied
// networks.
func restrictsClients(r *front.Route) bool {
	l := r.Options.Clients
	return r.NeedsLogin() || r.Ownership != nil && r.Ownership.HasOwnCAs || l != nil && len(l.Allow)+len(l.Deny) > 0
}

func depthOf(path []byte) int {
	var buf [128]byte
	return bytes.Count(AppendLoosest(buf[:0], path), []byte{'/'})
}

// An ownerSearch finds the owners of one request path: the other accepts whose rules also apply to it, because a
// backend might interpret the path as one of theirs.
type ownerSearch struct {
	*routes
	owners    []*front.Route
	first     int // the index in owners of the first one that this search has added
	authority []byte
	path      []byte
	kind      resolve.Kind
	own       *front.Route // the route that serves the request

	// The following fields are set only for a forwarded host; see publichost.go.
	lowestRank int          // hosts below this rank are not searched by name
	balancer   *front.Route // the balancer route that serves the path at the hosts of that rank; usually nil
}

// AppendOwners implements [resolve.Router]. Besides the host that serves the request, it searches the more specific
// hosts that the request may have missed only because of its spelling or its port.
func (t *routes) AppendOwners(dst []*front.Route, own *front.Route, authority, path []byte, kind resolve.Kind) (_ []*front.Route, ok bool) {
	if own == nil || !t.mayHaveOwners() {
		return dst, true
	}
	found, skipped := t.firstHost, make([]*host, 0, 4)
	if t.hasSeveralHosts {
		if found = t.named[string(authority)]; found == nil || t.mayHaveFallenBack(own, authority) {
			routedAs := kind
			if !own.OnlyResumable {
				routedAs = withoutSession(kind)
			}
			found, _, _ = t.find(authority, path, routedAs, func(h *host) { skipped = append(skipped, h) })
		}
	}
	if found == nil { // own is the route of KAAZING's bridge pages
		return dst, true
	}
	s := ownerSearch{routes: t, owners: dst, first: len(dst), authority: authority, path: path, kind: kind, own: own}
	ok = s.searchBelow(found, own)
	for _, h := range skipped {
		ok = ok && s.searchBelow(h, h.ownerOf(path, kind)) // kz:host.fallback may have hidden a route
	}
	switch {
	case !ok || !t.hasSeveralHosts:
	case !s.servesPath(found, own), own.Ownership != nil && !found.has(own):
		ok = s.searchByName(nil)
	case len(authority) > 0 && t.named[string(authority)] != found:
		ok = s.searchByName(found)
	}
	return s.owners, ok
}

// mayHaveFallenBack reports whether a request for authority may have been routed to own by a wildcard, an alias or a
// catch-all host, instead of by an exact match of its host.
func (t *routes) mayHaveFallenBack(own *front.Route, authority []byte) bool {
	return own.HasWildcard || own.Ownership == nil || own.Ownership.IsForAnyHost || t.others[string(authority)] != nil
}

// mayHaveOwners reports whether any request on this port can have owners. It is false for the most common ports: those
// with one accept, and those without rules or backends.
func (t *routes) mayHaveOwners() bool {
	return t.hasClaimants && (t.hasSeveralPaths || t.hasSeveralHosts)
}

// hostsByName yields the hosts that a server which ignores the port would match, best first: those with the exact name,
// those of each matching wildcard, and the one for any host. The port counts only if an accept names exactly this
// authority.
func (t *routes) hostsByName(authority []byte, yield func([]*host) bool) {
	name := bytes.TrimRight(http1.TrimPort(authority), ".")
	hosts := t.byName[string(name)]
	if i := slices.Index(hosts, t.named[string(authority)]); i >= 0 && t.others[string(authority)] == nil {
		hosts = hosts[i : i+1]
	}
	for more := len(name) > 0; more; hosts = t.byDomain[string(name)] {
		if !yield(hosts) {
			return
		}
		_, name, more = bytes.Cut(name, []byte{'.'})
		more = more && len(t.byDomain) > 0
	}
	yield(t.byName[""])
}

// searchByName searches the hosts of [routes.hostsByName], up to and including the first that serves the path. It stops
// before the host end, which may be nil. It returns false if there are too many owners.
func (s *ownerSearch) searchByName(end *host) (ok bool) {
	ok = true
	s.hostsByName(s.authority, func(hosts []*host) bool {
		if slices.Contains(hosts, end) || len(hosts) > 0 && hosts[0].rank < s.lowestRank {
			return false
		}
		isServed := false
		for _, h := range hosts {
			serves, fits := s.searchHost(h)
			isServed, ok = isServed || serves, ok && fits
		}
		return ok && !isServed
	})
	return ok
}

// searchHost adds the owners at h, a host that does not serve the request. serves reports whether h has a route for the
// path, and ok is false if there are too many owners.
func (s *ownerSearch) searchHost(h *host) (serves, ok bool) {
	route := s.routeAt(h)
	serves = s.servesPath(h, route)
	for route != nil && s.add(route) && !s.hasSameBackend(route) {
		route = h.above(route, s.kind)
	}
	return serves, (route == nil || s.add(route)) && s.searchBelow(h, route)
}

// hasSameBackend reports whether r leads to the same backend as the route that serves the request. Only then does r
// exempt the request from the rules of the accepts above r.
func (s *ownerSearch) hasSameBackend(r *front.Route) bool {
	a, b := r.Ownership, s.own.Ownership
	return a == nil || b == nil || len(a.Backends)+len(b.Backends) == 0 || a.SharesBackend(b) || s.balancesOwn(r)
}

// balancesOwn reports whether r is a balancer for the service that serves the request.
func (s *ownerSearch) balancesOwn(r *front.Route) bool {
	own := s.own.Ownership
	return own != nil && slices.ContainsFunc(s.behind[r], func(b *front.Route) bool { return b.Ownership.Service == own.Service })
}

// searchBelow adds the accepts of h that match the path under a non-literal interpretation. literal is the route that
// matches the path as written, or nil. It returns false if there are too many owners.
func (s *ownerSearch) searchBelow(h *host, literal *front.Route) (ok bool) {
	if outer := h.bySlashes(s.path, s.kind, literal); outer != literal {
		isKept := s.keepsPath(h, literal)
		if !isKept && outer != nil && !s.add(outer) {
			return false
		}
		// A server that drops path parameters reads /chat;x/y as /chat/y. The rules of /chat/ then apply, even though
		// the router has matched /chat.
		if !isKept || bytes.ContainsAny(s.path[len(literal.Path):], `/\%`) {
			literal = outer
		}
	}
	return h.claimants.IsEmpty() || h.claimants.Walk(s.path, func(all []claimant, last PathSegment, rest []byte) bool {
		for i := range all {
			c := &all[i]
			if !slices.Contains(s.owners[s.first:], c.route) && s.isClaimedBy(c, literal, rest) && !s.addClaimant(h, c, last, rest) {
				return false
			}
		}
		return true
	})
}

// has reports whether r is bound at h. A request can be routed at a different host than the request to its backend
// would be: for an event stream, the backend request is a WebSocket handshake, and lacks a suffix such as &x=1.
func (h *host) has(r *front.Route) bool {
	return h.bindings.find([]byte(r.Path), func(b *binding) bool { return b.route == r }) != nil
}

// above returns the route that would serve the path of r if r did not exist, or nil.
func (h *host) above(r *front.Route, kind resolve.Kind) *front.Route {
	path := strings.TrimSuffix(r.Path, "/")
	if path == "" {
		return nil
	}
	return h.ownerOf([]byte(path[:strings.LastIndexByte(path, '/')+1]+"\x00"), kind) // a segment that matches no accept
}

// ownerOf returns the route at h whose rules apply to a path that another route serves. It is like [host.choose], but
// treats the request as one that starts no resumable session.
func (h *host) ownerOf(path []byte, kind resolve.Kind) *front.Route {
	r, _ := h.choose(path, withoutSession(kind))
	return r
}

// withoutSession returns the lookup kind that corresponds to kind for a request that asks for no resumable session.
func withoutSession(kind resolve.Kind) resolve.Kind {
	if kind == resolve.KindWebSocket {
		return resolve.KindPlainWebSocket
	}
	return kind
}

// isClaimedBy reports whether c owns the path, which matches c under some interpretation. rest is the part after the
// path of c.
func (s *ownerSearch) isClaimedBy(c *claimant, literal *front.Route, rest []byte) bool {
	switch {
	case c.route == literal, c.route == s.own, c.kind != s.kind && s.kind != resolve.KindWebSocket: // http.proxy passes upgrades on
		return false
	case literal == nil:
		return true
	case matches(c.path, []byte(literal.Path)):
		// literal lies below c and overrides its rules, except that a WebSocket accept /chat still governs the
		// WebSockets of an HTTP accept /chat/.
		return c.kind == resolve.KindWebSocket && literal.Handler != nil && len(literal.Path) == len(c.path)+len("/") && depthOf(rest) == 0
	case string(s.path) == literal.Path && strings.TrimSuffix(c.path, "/") == literal.Path:
		// A request for exactly /chat does not belong to /chat/.
		return false
	}
	// Of two accepts that differ only in spelling, such as /Admin/ and /admin/, each keeps its own responses and
	// limits.
	return restrictsClients(c.route) || len(c.route.Origins.Constraints) > 0 || c.depth > depthOf([]byte(literal.Path))
}

// addClaimant adds the route of c as an owner. If every interpretation that matches c also matches a deeper accept that
// restricts its clients, that accept may be added instead. An unrestricted deeper accept is an exception only for the
// exact spelling of its path.
func (s *ownerSearch) addClaimant(h *host, c *claimant, last PathSegment, rest []byte) (ok bool) {
	if last.IsAmbiguous || last.EndsPath {
		return s.add(c.route)
	}
	var buf [128]byte
	prefix := strings.TrimSuffix(c.path, "/")
	path := append(append(append(buf[:0], prefix...), '/'), rest[:min(len(rest), h.bindings.longest()+1)]...)
	deeper := h.restrictedBelow(path, len(prefix), s.kind)
	if spelled := s.path[:min(len(s.path), len(prefix))]; deeper == nil && string(spelled) != prefix && http1.EqualFold(spelled, prefix) {
		// Only a server that ignores case would match c.
		path = http1.AppendLower(path[:len(prefix)], path[len(prefix):])
		deeper = h.restrictedBelow(path, len(prefix), s.kind)
	}
	if deeper != nil && s.hasSameBackend(deeper) {
		return s.add(deeper)
	}
	return s.add(c.route)
}

// restrictedBelow returns the route that matches path, provided that the route has a login or network rule, and that
// its own path extends beyond path[:prefix]. Otherwise it returns nil.
func (h *host) restrictedBelow(path []byte, prefix int, kind resolve.Kind) *front.Route {
	r := h.ownerOf(path, kind)
	if r == nil || len(r.Path) <= prefix+len("/") || !restrictsClients(r) || !below(path, strings.TrimSuffix(r.Path, "/")) {
		return nil
	}
	return r
}

// add adds r as an owner, and the services behind it if it is a balancer. It returns false if the path has too many
// owners.
func (s *ownerSearch) add(r *front.Route) bool {
	if r != s.own && r != s.balancer && !slices.Contains(s.owners[s.first:], r) && !s.balancesOwn(r) {
		s.owners = append(append(s.owners, r), s.behind[r]...)
	}
	return len(s.owners)-s.first <= resolve.MaxOwners
}

// The router sends /chat;jsessionid=1 and /chat&x to the accept /chat. For a server at which only a slash ends a
// segment, these paths are siblings of /chat, and belong to the accept above it. A client cannot name a real page of
// that parent this way, and can reach only its handler for unknown paths. So this interpretation counts only if the
// request's backend also serves the parent.

// bySlashes returns the route of the path for a server at which only a slash ends a segment. r is the route that the
// router has found at h. Both r and the result may be nil.
func (h *host) bySlashes(path []byte, kind resolve.Kind, r *front.Route) *front.Route {
	if r != nil && isBeside(path, r) {
		return h.above(r, kind)
	}
	return r
}

// keepsPath reports whether the path belongs to r, its route at h, no matter how the backend interprets it. r may be
// nil.
func (s *ownerSearch) keepsPath(h *host, r *front.Route) bool {
	return r != nil && (!isBeside(s.path, r) || s.isOwnService(r) && !s.servesBackendAbove(h))
}

// servesPath reports whether h serves the path under every interpretation, by r or by an accept above it. r is the
// path's route at h, and may be nil.
func (s *ownerSearch) servesPath(h *host, r *front.Route) bool {
	return s.keepsPath(h, r) || h.bySlashes(s.path, s.kind, r) != nil
}

// isBeside reports whether path, which r matches, continues after the path of r without a slash, as /chat;x does after
// /chat.
func isBeside(path []byte, r *front.Route) bool {
	return len(path) > len(r.Path) && !below(path, strings.TrimSuffix(r.Path, "/"))
}

// isOwnService reports whether r leads to the service that serves the request. It is false if the request is at a
// balancer, whose target is not known yet.
func (s *ownerSearch) isOwnService(r *front.Route) bool {
	a, b := r.Ownership, s.own.Ownership
	return s.own.Balancer == nil && a != nil && b != nil && (a.Service == b.Service || s.balancesOwn(r))
}

// servesBackendAbove reports whether any accept above the path leads to the request's backend, at h or at another
// matching host. h may be nil. Accepts in between need not have a backend, such as an http.response that hides part of
// a website.
func (s *ownerSearch) servesBackendAbove(h *host) bool {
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

// mayShareBackend reports whether r may lead to the request's backend. It is true for a balancer whose services run
// only on other members, since their backends are unknown.
func (s *ownerSearch) mayShareBackend(r *front.Route) bool {
	if r.Balancer != nil {
		return len(s.behind[r]) == 0 || slices.ContainsFunc(s.behind[r], s.mayShareBackend)
	}
	return r.Ownership.SharesBackend(s.own.Ownership)
}
