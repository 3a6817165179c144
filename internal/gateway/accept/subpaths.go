package accept

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// Subpaths returns [front.Route].Subpaths for the accept URI of a balancer. It is nil unless a service of this member that is
// balanced by that URI passes subpaths to its backend.
//
// A subpath that may lead to another accept of the member is not sent on. The balancer would otherwise relay clients to a
// service that it does not publish, or serve them past that service's rules.
func Subpaths(cfg *conf.Config, balancer conf.URI) func(rest []byte) bool {
	var passes bool
	var nested []string
	for _, s := range cfg.Services {
		if !slices.Contains(s.Balances, balancer) {
			continue
		}
		isWebSocket := balancer.Scheme == "ws" || balancer.Scheme == "wss"
		passes = passes || s.HTTPProxy != nil || isWebSocket && s.Proxy != nil && s.ConnectOptions.ClientRequest
		for _, a := range s.Accepts {
			nested = append(nested, pathsBelow(cfg, a.URI)...)
		}
	}
	if !passes {
		return nil
	}
	return func(rest []byte) bool {
		if !strings.HasSuffix(balancer.Path, "/") && !bytes.HasPrefix(rest, []byte{'/'}) {
			return false
		}
		if len(nested) == 0 {
			return true
		}
		loosest := appendLoosest([]byte{'/'}, rest)
		return !slices.ContainsFunc(nested, func(path string) bool { return below(loosest, path) })
	}
}

// pathsBelow returns the paths of the accepts that lie below u, relative to it and in their loosest reading.
func pathsBelow(cfg *conf.Config, u conf.URI) (paths []string) {
	own := string(appendLoosest(nil, []byte(u.Path)))
	for _, s := range cfg.Services {
		for _, a := range s.Accepts {
			sameHost := a.URI.Host == u.Host || a.URI.Anywhere() || u.Anywhere()
			if path := appendLoosest(nil, []byte(a.URI.Path)); sameHost && a.URI.Port == u.Port && len(path) > len(own) && below(path, own) {
				paths = append(paths, string(path[len(own):]))
			}
		}
	}
	return paths
}
