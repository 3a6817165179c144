package accept

import (
	"cmp"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// routes is the routing table of one socket (config.md §6.3). It is immutable once built.
type routes struct {
	named     map[string]*host
	others    map[string]*host // like named, for aliases of an authority; see namesOf
	wildcards map[string]*host // by the authority that follows "*."
	inOrder   []*host          // the hosts in named, in configuration order, for requests without a host

	// The following fields serve to find the other accepts whose rules apply to a request; see owners.go.
	byName                                         map[string][]*host              // named and others, without the port
	byDomain                                       map[string][]*host              // wildcards, without the port
	behind                                         map[*front.Route][]*front.Route // by balancer; see routesBehind
	urlsOf                                         map[*front.Route]*serviceURLs   // nil for a service with one URL
	openBalancers                                  map[*front.Route]bool           // see isOpenBalancer
	firstHost                                      *host                           // the host of the first accept
	firstAuthority                                 string                          // the authority of the first accept
	hasClaimants, hasSeveralPaths, hasSeveralHosts bool

	noFallback bool // kz:host.fallback is off
}

// A host holds the routes that are bound under one authority.
type host struct {
	bindings      pathTable[binding]
	claimants     PathTree[claimant]
	rank          int  // see [rankOf]
	hasOwnService bool // the host has a route other than a tunnel endpoint or a balancer's target
}

type binding struct {
	path  string
	kind  resolve.Kind
	route *front.Route
}

func newRoutes() *routes {
	return &routes{
		named: make(map[string]*host), others: make(map[string]*host), wildcards: make(map[string]*host),
		byName: make(map[string][]*host), byDomain: make(map[string][]*host), behind: make(map[*front.Route][]*front.Route),
		urlsOf: make(map[*front.Route]*serviceURLs), openBalancers: make(map[*front.Route]bool),
	}
}

// add binds the path of an accept URI.
func (t *routes) add(u conf.URI, b binding, secure bool) {
	written, others := namesOf(u, secure)
	for _, name := range written {
		if domain, ok := strings.CutPrefix(name, http1.WildcardPrefix); ok {
			t.insert(hostIn(t.wildcards, t.byDomain, domain, false), b)
			continue
		}
		if t.named[name] == nil {
			t.inOrder = append(t.inOrder, hostIn(t.named, t.byName, name, true))
		}
		t.insert(t.named[name], b)
	}
	for _, name := range others {
		t.insert(hostIn(t.others, t.byName, name, name != ""), b)
	}
	if t.firstAuthority = cmp.Or(t.firstAuthority, u.Authority()); t.firstAuthority != u.Authority() {
		t.hasSeveralHosts = true
	}
}

// hostIn returns the host with that authority, and creates it on first use.
func hostIn(hosts map[string]*host, portless map[string][]*host, authority string, isExact bool) *host {
	if hosts[authority] == nil {
		name := string(http1.TrimPort([]byte(authority)))
		hosts[authority] = &host{rank: rankOf([]byte(name), isExact)}
		portless[name] = append(portless[name], hosts[authority])
	}
	return hosts[authority]
}

// namesOf returns the Host header values that match the authority of an accept URI. written has the authority as
// written, and without the port if that is the scheme's default. others has the aliases: the loopback addresses for
// localhost, and "" for a wildcard address, which matches any name.
func namesOf(u conf.URI, secure bool) (written, others []string) {
	if u.Anywhere() {
		others = []string{""}
	}
	if u.Host == "localhost" {
		for _, u.Host = range []string{"127.0.0.1", "::1"} {
			others = append(others, spellings(u.Authority(), secure)...)
		}
		u.Host = "localhost"
	}
	return spellings(u.Authority(), secure), others
}

func spellings(authority string, secure bool) []string {
	own := ":80"
	if secure {
		own = ":443"
	}
	if host, ok := strings.CutSuffix(authority, own); ok {
		return []string{authority, host}
	}
	return []string{authority}
}

func (t *routes) insert(h *host, b binding) {
	h.bindings.add(b.path, b)
	t.firstHost = cmp.Or(t.firstHost, h)
	h.hasOwnService = h.hasOwnService || !isInternal(b.route)
	t.hasSeveralPaths = t.hasSeveralPaths || len(h.bindings.byPath) > 1
	if mayOwn(b.route) || len(t.behind[b.route]) > 0 {
		loosest := string(AppendLoosest(nil, []byte(b.path)))
		h.claimants.Add(loosest, claimant{b, strings.Count(loosest, "/")})
		t.hasClaimants = true
	}
}

// Route implements [resolve.Router]. An accept that is written with the host of the request comes first, then those of
// [routes.fallBack].
func (t *routes) Route(authority, path []byte, kind resolve.Kind) (route *front.Route, rest []byte) {
	_, route, rest = t.find(authority, path, kind, nil)
	return route, rest
}

// find is like Route, but also returns the host at which the route is bound. skipped, which may be nil, is called for
// each more specific host that does not serve the request.
func (t *routes) find(authority, path []byte, kind resolve.Kind, skipped func(*host)) (h *host, route *front.Route, rest []byte) {
	if len(authority) == 0 {
		for _, h = range t.inOrder {
			if route, rest = h.choose(path, kind); route != nil {
				return h, route, rest
			}
			if skipped != nil {
				skipped(h)
			}
		}
		return nil, nil, nil
	}
	if h = t.named[string(authority)]; h != nil {
		if route, rest = h.choose(path, kind); route != nil {
			return h, route, rest
		}
		if skipped != nil {
			skipped(h)
		}
	}
	if len(t.others) == 0 && len(t.wildcards) == 0 {
		return nil, nil, nil
	}
	return t.fallBack(h, authority, path, kind, skipped)
}

// choose returns the route for a request, and the rest of its path. An upgrade request that matches no WebSocket
// service is routed as plain HTTP, so that http.proxy can pass it on. So is one whose path continues past a WebSocket
// service's path, if an HTTP service with a longer path matches it.
func (h *host) choose(path []byte, kind resolve.Kind) (*front.Route, []byte) {
	route, rest := h.longest(path, kind)
	if kind == resolve.KindPlainWebSocket && route != nil && route.OnlyResumable {
		return h.longest(path, resolve.KindHTTP)
	}
	if kind == resolve.KindHTTP || route != nil && (len(rest) == 0 || string(rest) == "/") {
		return route, rest
	}
	if http, below := h.longest(path, resolve.KindHTTP); route == nil || http != nil && http.Handler != nil && len(below) < len(rest) {
		return http, below
	}
	return route, rest
}

// longest returns the route of the longest binding of the given kind that matches path, and the rest of the path.
func (h *host) longest(path []byte, kind resolve.Kind) (route *front.Route, rest []byte) {
	if b := h.bindings.find(path, func(b *binding) bool { return b.covers(path, kind) }); b != nil {
		return b.route, path[len(b.path):]
	}
	return nil, nil
}

// covers reports whether b matches a request. For an http.proxy only a slash ends a segment, because its backend would
// treat /graphql;x as a sibling of the connect URI's path. The same holds for the WebSockets that its resumable route
// leaves to it.
func (b *binding) covers(path []byte, kind resolve.Kind) bool {
	passes := b.route.IsHTTPProxy
	if kind == resolve.KindPlainWebSocket {
		kind, passes = resolve.KindWebSocket, passes || b.route.OnlyResumable
	}
	if passes && !strings.HasSuffix(b.path, "/") {
		return b.kind == kind && below(path, b.path)
	}
	return b.kind == kind && matches(b.path, path)
}

// matches reports whether path lies at or below an accept path: /echo covers
// /echo, /echo/x and /echo;x, never /echo2.
func matches(accept string, path []byte) bool {
	if len(path) < len(accept) || string(path[:len(accept)]) != accept {
		return false
	}
	return len(path) == len(accept) || strings.HasSuffix(accept, "/") || strings.IndexByte("/;&?", path[len(accept)]) >= 0
}

// below reports whether path equals the accept path, or continues it after a slash.
func below(path []byte, accept string) bool {
	return len(path) >= len(accept) && string(path[:len(accept)]) == accept && (len(path) == len(accept) || path[len(accept)] == '/')
}
