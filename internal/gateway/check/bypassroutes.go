package check

import (
	"iter"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// A route is one accept of a service.
type route struct {
	service *conf.Service
	accept  *conf.Accept
	rules   rules
}

func (r *route) isWebSocket() bool { return strings.HasPrefix(r.accept.URI.Scheme, "ws") }

// isReachable reports whether external clients can request the URL of r, and its rules admit at least some of them.
// Accepts on pipes and reverse tunnels are reachable only by other services.
func (r *route) isReachable() bool { return r.accept.Bind.Pipe == "" && !r.rules.admitsNobody() }

// path returns the accept path of r followed by rest, which must be empty or begin with a slash.
func (r *route) path(rest string) string {
	if rest == "" {
		return r.accept.URI.Path
	}
	return trimSlash(r.accept.URI.Path) + rest
}

// url returns the URL for the path rest below r, with a WebSocket scheme if webSocket is set.
func (r *route) url(rest string, webSocket bool) string {
	u := r.accept.URI.HTTP()
	if webSocket {
		u.Scheme = strings.Replace(u.Scheme, "http", "ws", 1)
	}
	if u.IsWildcard() {
		u.Host = "any." + u.Domain()
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Authority(), Path: r.path(rest)}).String()
}

// A routeTable tells which accept takes a request. It ignores letter case and a trailing slash, as the gateway does for
// protected accepts.
type routeTable struct {
	all    []*route // all is in the order of the configuration.
	byPath map[routeKey][]*route
}

type routeKey struct {
	authority, path string
	webSocket       bool
}

func newRouteTable(cfg *conf.Config) *routeTable {
	t := &routeTable{byPath: make(map[routeKey][]*route)}
	for _, s := range cfg.Services {
		if s.Tolerated != "" || s.Site != nil { // The WebSocket service of an http.proxy only repeats its accept URIs and rules.
			continue
		}
		for _, a := range s.Accepts {
			if a.URI.Raw() {
				continue
			}
			r := &route{s, a, rulesOf(s, a)}
			key := routeKey{a.URI.Authority(), foldPath(a.URI.Path), r.isWebSocket()}
			t.all, t.byPath[key] = append(t.all, r), append(t.byPath[key], r)
		}
	}
	return t
}

// longest returns the routes of the given authority whose path is the longest prefix of path. If webSocket is set, both
// WebSocket and HTTP routes can match.
func (t *routeTable) longest(authority, path string, webSocket bool) []*route {
	for p := range selfAndParents(foldPath(path)) {
		if found := t.byPath[routeKey{authority, p, true}]; webSocket && found != nil {
			return found
		}
		if found := t.byPath[routeKey{authority, p, false}]; found != nil {
			return found
		}
	}
	return nil
}

// takes reports whether a request for the path rest below r is certain to be routed to the service of r.
func (t *routeTable) takes(r *route, rest string, webSocket bool) bool {
	found := t.longest(r.accept.URI.Authority(), r.path(rest), webSocket)
	return slices.Contains(found, r) && !slices.ContainsFunc(found, func(other *route) bool { return other.service != r.service })
}

// enclosing returns the routes that would take the requests and WebSockets of r if r were not there.
func (t *routeTable) enclosing(r *route) []*route {
	u := r.accept.URI
	parent, ok := parentOf(trimSlash(u.Path))
	if !ok {
		return nil
	}
	return slices.Compact(slices.Concat(t.longest(u.Authority(), parent, false), t.longest(u.Authority(), parent, true)))
}

func trimSlash(path string) string { return strings.TrimRight(path, "/") }

func foldPath(path string) string { return strings.ToLower(trimSlash(path)) }

// parentOf cuts off the last segment of a path without a trailing slash. The root, which is "", has no parent.
func parentOf(path string) (parent string, ok bool) {
	i := strings.LastIndexByte(path, '/')
	return path[:max(i, 0)], i >= 0
}

// selfAndParents yields /a/b, /a and "" for /a/b.
func selfAndParents(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for ok := true; ok && yield(path); {
			path, ok = parentOf(path)
		}
	}
}
