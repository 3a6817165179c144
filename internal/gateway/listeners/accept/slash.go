package accept

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// A rootServer is an HTTP handler that may have nothing to serve at the exact path of its accept.
type rootServer interface {
	ServesRoot(method []byte) bool
}

// ServesRoot returns the function for [front.Route].ServesRoot, which reports whether r, the route of a, serves
// anything at its exact accept path. handler is the HTTP handler of r, or nil.
func ServesRoot(r *front.Route, c *conf.Service, a *conf.Accept, handler loophttp.Handler) func(method []byte) bool {
	if s, ok := handler.(rootServer); ok {
		return s.ServesRoot
	}
	switch {
	case r.Events, r.Admin:
		return func(method []byte) bool {
			return string(method) == http.MethodGet || r.Admin && string(method) == http.MethodHead
		}
	case c.Redirect != nil && dropsSlash(a.URI, c.Redirect.Location):
		return func([]byte) bool { return false }
	}
	return nil
}

// BalancerServesRoot is like [ServesRoot], for a balancer URI. This member's service represents all targets of that
// URI. routesOf is called for each request, since the service's routes may be built after the balancer's.
func BalancerServesRoot(cfg *conf.Config, balancer conf.URI, routesOf func(*conf.Service) []*front.Route) func(method []byte) bool {
	services := cfg.BalancedBy(balancer)
	if len(services) == 0 {
		return nil
	}
	return func(method []byte) bool {
		return !slices.ContainsFunc(routesOf(services[0]), func(r *front.Route) bool {
			return r.Balancer == nil && r.ServesRoot != nil && !r.ServesRoot(method)
		})
	}
}

// dropsSlash reports whether a redirect to location leads from an accept to its own path without the trailing slash.
// Scheme and port are ignored, since a proxy in front may change them.
func dropsSlash(accept conf.URI, location string) bool {
	to, err := (&url.URL{Path: accept.Path}).Parse(location)
	return err == nil && to.Path+"/" == accept.Path && (to.Host == "" || accept.Anywhere() || covers(accept, to.Hostname()) || strings.EqualFold(to.Hostname(), accept.Host))
}
