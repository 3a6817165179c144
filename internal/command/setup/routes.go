package setup

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// routeSyntax matches a valid route path. It allows only characters that need no percent-encoding, so that two
// different routes never match the same requests.
var routeSyntax = regexp.MustCompile(`^(/[\w.~@:+-]+)+/?$`)

// parseRoute validates a path prefix, and returns it as a route. The route of "/" is "".
func parseRoute(text string) (string, error) {
	switch {
	case text == "/":
		return "", nil
	case !routeSyntax.MatchString(text) || path.Clean(text) != strings.TrimSuffix(text, "/"):
		return "", fmt.Errorf("%q is not a plain path; write one like /api, which includes everything below it", text)
	}
	return text, nil
}

// setRoutes sets all backends and file directories of the plan, and gives each a unique name suffix and its pool.
func (p *Plan) setRoutes(routes []backEnd) error {
	if err := checkTunnel(routes); p.Firewall && err != nil {
		return err
	}
	taken := make(map[string]bool)
	for i := range routes {
		name := strings.ReplaceAll(strings.TrimSuffix(routes[i].Route, "/"), "/", "-")
		routes[i].Suffix = uniqueSuffix(taken, name)
		taken[routes[i].Suffix] = name != ""
	}
	assignPools(routes)
	// Prefer an HTTP route as the main one, because http.bind covers ws too.
	p.routes, p.back = routes, routes[max(0, slices.IndexFunc(routes, backEnd.HTTP))]
	return nil
}

var errOneTunnel = errors.New("a tunnel is written for one backend without a path or files; add those to the files afterwards")

// checkTunnel returns an error if routes cannot be served through a reverse tunnel.
func checkTunnel(routes []backEnd) error {
	switch {
	case slices.ContainsFunc(routes, backEnd.GRPC):
		return errors.New("a gRPC backend cannot be behind a tunnel; pass its connections through a proxy from tcp:// to tcp://")
	case !fitsTunnel(routes):
		return errOneTunnel
	}
	return nil
}

func fitsTunnel(routes []backEnd) bool {
	return !slices.ContainsFunc(routes, func(b backEnd) bool { return b.Route != "" || b.Directory != "" })
}

// Services returns one plan for each service to generate: one for every combination of a backend route and a group of
// client addresses.
func (p *Plan) Services() (list []*Plan) {
	taken, logins := make(map[string]bool), make(map[front]bool)
	for i, g := range p.groups() {
		for _, b := range p.routes {
			s := *g
			if s.back, s.front = b, g.front.below(b); i > 0 {
				s.back.Suffix = uniqueSuffix(taken, b.Suffix)
			}
			if b.IsLogin && !s.claimHosts(logins) {
				continue
			}
			list, taken[s.back.Suffix] = append(list, &s), true
		}
	}
	return list
}

// NeedsBackendPaths reports whether b needs kz:location.paths. An HTTP route with a trailing slash, such as /api/,
// needs it to rewrite the backend's redirects, which /api does by default.
func (b backEnd) NeedsBackendPaths() bool {
	return b.isHTTPProxy() && strings.HasSuffix(b.Route, "/")
}
