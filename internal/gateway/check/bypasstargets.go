package check

import (
	"cmp"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

type kind int

const (
	backend  kind = iota // The target is an HTTP server.
	files                // The target is a directory.
	balanced             // The target is a service behind a balancer.
)

// A target is a destination of an accept's requests: a path at a backend, a directory, or a balanced service.
type target struct {
	kind kind
	name string // name is the address of a backend, or the name of a balanced service.
	path string // path is not percent-encoded.

	host     string // host is the public host name that the backend is sent, or "" if it gets its own.
	subpaths bool   // The rest of the request's path is appended to path.
}

// targetsOf returns the destinations of the requests that r accepts. A service behind a balancer also counts as its own
// destination, so that it can be compared with the balancer.
func targetsOf(cfg *conf.Config, r *route) (list []target) {
	s := r.service
	if s.Balancer != nil {
		for _, behind := range cfg.BalancedBy(r.accept.URI) {
			list = append(list, target{kind: balanced, name: behind.Name, subpaths: passesSubpaths(behind)})
		}
		return list
	}
	if len(s.Balances) > 0 {
		list = append(list, target{kind: balanced, name: s.Name, subpaths: passesSubpaths(s)})
	}
	if s.Directory != nil && !isCommandCenter(cfg, s) { // The Command Center's files are not secret.
		list = append(list, target{kind: files, path: trimSlash(filepath.ToSlash(realPath(s.Directory.Directory))) + "/", subpaths: true})
	}
	for _, u := range s.Connects {
		// Skip a connect URI with a query, because the query may select any resource at the backend.
		if (s.HTTPProxy != nil || s.Proxy != nil && r.isWebSocket()) && !u.Raw() && u.Query == "" {
			list = append(list, backendTarget(r, u))
		}
	}
	return list
}

func passesSubpaths(s *conf.Service) bool {
	return s.HTTPProxy != nil || s.Proxy != nil && s.ConnectOptions.ClientRequest
}

func backendTarget(r *route, connect conf.URI) target {
	s := r.service
	if addr, _ := connect.Addr(); addr.String() == "127.0.0.1" || addr.String() == "::1" {
		connect.Host = "localhost"
	}
	t := target{kind: backend, name: cmp.Or(s.SocketOf(connect), connect.Authority()), path: connect.Path, subpaths: passesSubpaths(s)}
	if decoded, err := url.PathUnescape(t.path); err == nil {
		t.path = decoded
	}
	if s.IsGRPC() { // The path of a gRPC method is never mapped.
		t.path = r.accept.URI.Path
	}
	if t.subpaths && s.ConnectOptions.PublicHost {
		t.host = r.accept.URI.Host
	}
	return t
}

// realPath resolves the symbolic links of a path that exists.
func realPath(path string) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	return path
}

// A protection is a target, and the rules that an accept puts in front of it.
type protection struct {
	target
	by        *route
	rules     rules
	webSocket bool // The route takes only WebSockets.
}

// protectionsOf returns the destinations that the access rules of r protect. If r is an http.response that rejects its
// requests, these are the destinations that the requests would reach without r.
func protectionsOf(cfg *conf.Config, table *routeTable, r *route) (list []protection) {
	if !refusesRequests(r.service) {
		if r.rules.strength() > 0 {
			for _, t := range targetsOf(cfg, r) {
				list = append(list, protection{t, r, r.rules, r.isWebSocket()})
			}
		}
		return list
	}
	for _, outer := range table.enclosing(r) {
		rest, isBelow := strings.CutPrefix(r.accept.URI.Path, trimSlash(outer.accept.URI.Path))
		for _, t := range targetsOf(cfg, outer) {
			if t.path = trimSlash(t.path) + rest; isBelow && t.subpaths {
				list = append(list, protection{t, r, outer.rules.with(refusal), outer.isWebSocket()})
			}
		}
	}
	return list
}

func refusesRequests(s *conf.Service) bool {
	r := s.FixedResponse
	return r != nil && (r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden || r.Status == http.StatusNotFound)
}
