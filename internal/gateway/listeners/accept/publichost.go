package accept

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// HostsOf returns the hosts that a service accepts: those of its accept and balance URIs, and their aliases.
func HostsOf(s *conf.Service) headers.Hosts {
	uris := slices.Clone(cmp.Or(s.Site, s).Balances)
	for _, a := range s.Accepts {
		uris = append(uris, a.URI)
	}
	return hostsIn(uris)
}

func hostsIn(uris []conf.URI) (hosts headers.Hosts) {
	for _, u := range uris {
		switch {
		case u.Anywhere():
			hosts.Any = true
		case u.IsWildcard():
			hosts.Domains = append(hosts.Domains, u.Domain())
		case u.Host == "localhost":
			hosts.Names = append(hosts.Names, u.Host, "127.0.0.1", "[::1]")
		case strings.Contains(u.Host, ":"):
			hosts.Names = append(hosts.Names, "["+u.Host+"]")
		default:
			hosts.Names = append(hosts.Names, u.Host)
		}
	}
	return hosts
}

// publicOf implements [front.Port.Public]. The host of a request that a member has relayed and signed is not filtered,
// because that member has checked it against its balancer.
func (p *port) publicOf(t session.Transport, route *front.Route, r *http1.Request) (host, scheme []byte) {
	sender, ok := transport.SenderOf(t)
	if !ok {
		return nil, nil
	}
	_, _, vouched := p.vouchers.Relayed(r)
	if !vouched && !p.proxies.trust(sender.RemoteAddr().Addr()) {
		return nil, nil
	}
	chain := proxyChain{p.proxies, sender.RemoteAddr(), r}
	fields := r.Headers()
	if !vouched {
		var ignored []byte
		if fields, ignored = route.Hosts.Filter(fields, nil); ignored != nil {
			p.logIgnoredHost(sender, route, ignored)
		}
	}
	host, _ = http1.Find(fields, headers.ForwardedHost)
	scheme = chain.entryInFirstLine(fields, headers.ForwardedProto)
	if r.Count(headers.ForwardedFor) == 0 { // otherwise the proxy may have passed Forwarded on as the client wrote it
		element := chain.clientEntry(fields, headers.Forwarded)
		host, scheme = orParam(host, element, "host"), orParam(scheme, element, "proto")
	}
	if !http1.IsAuthority(host) {
		host = nil
	}
	return host, scheme
}

// orParam returns value if it is not nil, and otherwise the named parameter of an element of the Forwarded header.
func orParam(value, element []byte, name string) []byte {
	if value != nil {
		return value
	}
	if param, count := headers.Param(element, name); count == 1 {
		return param
	}
	return nil
}

// logIgnoredHost logs that a forwarded host was ignored. It does so at most once a minute per service, since any client
// of the proxy can cause it.
func (p *port) logIgnoredHost(sender session.Transport, route *front.Route, host []byte) {
	suppressed, ok := p.ignoredHosts.Allow(route.Name, 1, time.Minute, time.Now())
	if !ok {
		return
	}
	p.log.Warn("forwarded host ignored", "service", route.Name, "host", fmt.Sprintf("%.255s", host),
		"proxy", sender.RemoteAddr().Addr(), "suppressed", suppressed, "remedy", ignoredHostRemedy)
}

const ignoredHostRemedy = "if the host is yours, add an <accept> with it to the service (behind a balancer: to the balancer, and as a <balance> to the service), " +
	"and set <tcp.bind> to the address that the proxy connects to; otherwise have the proxy overwrite X-Forwarded-Host and Forwarded"

// A backend may be told a different host than the one by which the request was routed. If the service itself is
// published under that host, the request gets the owners of that URL, no matter at which address the URL is bound.
// Accepts to which the URL is an exception, such as a login at / or a catch-all for any host, do not own the request.
//
// Without a cluster key, a wildcard balance URI counts only for a proxy whose balancer has the same listening address,
// has no login or network rule, and is not in the mode redirect. Any client could then ask the balancer for that host.

// A hostPattern is the host of an accept URI, without its port. The zero value matches any host.
type hostPattern struct {
	name    string // the host name, or the domain of a wildcard
	isExact bool
}

// rankOf returns the specificity of a host pattern. Of two patterns that match one host, the more specific has the
// higher rank. The pattern for any host has rank 0.
func rankOf(name []byte, isExact bool) int {
	if isExact {
		return math.MaxInt16
	}
	return len(name)
}

func patternsOf(u conf.URI) (patterns []hostPattern) {
	hosts := hostsIn([]conf.URI{u})
	for _, name := range hosts.Names {
		patterns = append(patterns, hostPattern{name: name, isExact: true})
	}
	for _, domain := range hosts.Domains {
		patterns = append(patterns, hostPattern{name: domain})
	}
	if hosts.Any {
		patterns = append(patterns, hostPattern{})
	}
	return patterns
}

// serviceURLs are the URLs under which one service is published. They are immutable.
type serviceURLs struct {
	accepts map[acceptURL]bool
	// balancers holds stand-ins for balancer routes that this port or this member may lack. Each has only a path and
	// the service's Ownership.
	balancers map[hostPattern][]*front.Route
}

type acceptURL struct {
	host hostPattern
	path string
}

// A urlCache lets all routes and ports of a service share its URLs.
type urlCache map[*conf.Service]*serviceURLs

// urlsOf returns the URLs of c, whose routes have the ownership o. It returns nil if c has only one URL.
func (cache urlCache) urlsOf(c *conf.Service, o *resolve.Ownership) *serviceURLs {
	service := cmp.Or(c.Site, c)
	if urls := cache[service]; urls != nil || len(service.Accepts)+len(service.Balances) == 1 {
		return urls
	}
	urls := &serviceURLs{accepts: make(map[acceptURL]bool), balancers: make(map[hostPattern][]*front.Route)}
	for _, a := range service.Accepts {
		for _, p := range patternsOf(a.URI) {
			urls.accepts[acceptURL{p, a.URI.Path}] = true
		}
	}
	for _, u := range service.Balances {
		balancer := &front.Route{Ownership: o}
		balancer.Path = u.Path
		for _, p := range patternsOf(u) {
			urls.balancers[p] = append(urls.balancers[p], balancer)
		}
	}
	cache[service] = urls
	return urls
}

// match finds the service's best URL for a request with the given host name, served by the accept with the given path.
// It returns the balancers that have that URL's host, and the host's rank, which is 0 if no URL matches. Balancers with
// a wildcard host count only if allBalancers is set.
func (u *serviceURLs) match(name []byte, path string, allBalancers bool) (balancers []*front.Route, rank int) {
	for isExact := true; len(name) <= resolve.MaxHostName; isExact = false {
		rank = rankOf(name, isExact)
		if list := u.balancers[hostPattern{string(name), isExact}]; list != nil && (isExact || allBalancers) {
			return list, rank
		}
		if rank == 0 || u.accepts[acceptURL{hostPattern{string(name), isExact}, path}] {
			return nil, rank
		}
		name, _ = http1.CutLabel(name)
	}
	return nil, 0
}

// appendOwnersAt implements [resolve.Routes].AppendOwnersAt.
func (t *routes) appendOwnersAt(dst []*front.Route, own *front.Route, host, path []byte, kind resolve.Kind, role resolve.HostRole) (_ []*front.Route, ok bool) {
	if !t.mayHaveOwners() {
		return dst, true
	}
	s := ownerSearch{routes: t, owners: dst, first: len(dst), authority: host, path: path, kind: kind, own: own}
	if len(host) == 0 {
		h, _, _ := t.find(nil, path, withoutSession(kind), nil)
		if _, ok := s.searchHost(cmp.Or(h, t.firstHost)); !ok {
			return s.owners, false
		}
	}
	var balancers []*front.Route
	rest, isCovered := bytes.CutPrefix(path, []byte(own.Path))
	if urls := t.urlsOf[own]; urls != nil && isCovered && (!isBeside(path, own) || !s.servesBackendAbove(nil)) {
		name := http1.TrimPort(host)
		balancers, s.lowestRank = urls.match(name, own.Path, true)
		// Ignore balancers with a wildcard host unless the request is known to be relayed, or they are open to any
		// client anyway. A wildcard also matches other websites, and any client can claim to be relayed.
		if role != resolve.HostRelayed && slices.ContainsFunc(balancers, func(b *front.Route) bool { return !s.isOpenAt(b.Path, rest) }) {
			balancers, s.lowestRank = urls.match(name, own.Path, false)
		}
	}
	if balancers == nil {
		if role == resolve.HostMentioned { // search all hosts, since this client may be unable to reach the accept for that host
			s.lowestRank = 0
		}
		ok = s.searchByName(nil)
	} else {
		ok = s.searchBalancers(balancers, rest)
	}
	return s.owners, ok
}

// isOpenAt reports whether any client can get this request forwarded by asking a balancer on this port for path plus
// rest, at the same host. Forging that host then gains the client nothing. It is always false for an http.proxy, whose
// balancer redirects.
func (s *ownerSearch) isOpenAt(path string, rest []byte) bool {
	if s.own.Handler != nil || s.own.Ownership.IsForHTTPProxy {
		return false
	}
	kind := resolve.KindWebSocket
	if s.own.Events {
		kind = resolve.KindHTTP
	}
	r, below := s.Route(s.authority, replacePrefix(s.own.Path, path, rest), kind)
	return s.openBalancers[r] && r.Path == path && s.balancesOwn(r) && (len(below) == 0 || r.Subpaths != nil && r.Subpaths(below))
}

// isOpenBalancer reports whether r, a route of c, is a balancer that may serve or relay any client without a redirect.
func isOpenBalancer(r *front.Route, c *conf.Service) bool {
	return c.Balancer != nil && c.Balancer.Mode != conf.RedirectAll && !restrictsClients(r)
}

// searchBalancers adds the owners of a request that its client has sent to one of balancers. rest is the part of the
// request's path after the accept path. The member's own path is searched only at hosts that are more specific than the
// balancers', since a balancer is no exception to those.
func (s *ownerSearch) searchBalancers(balancers []*front.Route, rest []byte) (ok bool) {
	s.lowestRank++
	ok = s.searchByName(nil)
	s.lowestRank--
	for _, b := range balancers {
		s.balancer, s.path = b, replacePrefix(s.own.Path, b.Path, rest)
		ok = ok && s.searchByName(nil)
	}
	return ok
}

// replacePrefix returns the path under the accept path to that corresponds to the path from + rest.
func replacePrefix(from, to string, rest []byte) []byte {
	if len(rest) > 0 {
		if to = strings.TrimSuffix(to, "/"); strings.HasSuffix(from, "/") || to == "" && rest[0] != '/' {
			to += "/"
		}
	}
	return append([]byte(to), rest...)
}

// routeAt returns the route of the path at h, or nil. At the balancer's host it returns the balancer, unless an accept
// with a longer path matches.
func (s *ownerSearch) routeAt(h *host) *front.Route {
	r := h.ownerOf(s.path, s.kind)
	if b := s.balancer; b != nil && h.rank == s.lowestRank && (r == nil || len(r.Path) <= len(b.Path)) {
		return b
	}
	return r
}
