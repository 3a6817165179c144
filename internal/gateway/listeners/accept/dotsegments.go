package accept

import (
	"strings"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// acceptPaths maps each accept path of a port, regardless of host, to its most normalized form; see
// [AppendLoosest].
type acceptPaths map[string]string

func (a acceptPaths) add(path string) { a[path] = string(AppendLoosest(nil, []byte(path))) }

// confines implements [resolve.Routes].Confines. It reports whether a path stays within the route own however its dot
// segments are resolved. They can lead anywhere below the path's fixed prefix, so that prefix must lie within own, and
// no other route may match anything below it.
func (p *port) confines(own *front.Route, authority, path []byte) bool {
	prefix, ok := http1.FixedPrefix(path)
	if !ok || !below(prefix, strings.TrimSuffix(own.Path, "/")) {
		return false
	}
	reach, ownLength := AppendLoosest(nil, prefix), len(p.paths[own.Path])
	for other, loosest := range p.paths {
		if other != own.Path && len(loosest) >= ownLength && overlaps(reach, loosest) && p.isBound(authority, other) {
			return false
		}
	}
	return true
}

// overlaps reports whether either path is at or below the other.
func overlaps(a []byte, b string) bool {
	return below(a, b) || len(a) < len(b) && b[:len(a)] == string(a) && b[len(a)] == '/'
}

// isBound reports whether requests for authority, with any port, reach an accept with exactly that path.
func (p *port) isBound(authority []byte, path string) (isBound bool) {
	for _, kind := range [...]resolve.Kind{resolve.KindHTTP, resolve.KindWebSocket} {
		p.routes.hostsByName(authority, func(hosts []*host) bool {
			isServed := false
			for _, h := range hosts {
				route, rest := h.choose([]byte(path), kind)
				isServed, isBound = isServed || route != nil, isBound || route != nil && len(rest) == 0
			}
			return !isServed
		})
		if route, rest := p.routes.Route(authority, []byte(path), kind); route != nil && len(rest) == 0 {
			return true
		}
	}
	return isBound
}
