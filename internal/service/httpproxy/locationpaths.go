package httpproxy

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/mode"
	"github.com/kzfast/kzfast/internal/session"
)

// With accept /app/ and connect /, two kinds of absolute Location are ambiguous:
//
//	                           as the backend's path   as the client's path
//	http://BACKEND/app/login   /app/app/login          /app/login
//	http://PUBLIC/sso/login    /app/sso/login          /sso/login
//
// kz:location.paths chooses a column, or leaves the choice to the hints of each request.

// LocationHints are what a request reveals about the Location in its response. They are part of a [KeptRequest].
type LocationHints struct {
	Proxied  bool   // it came through a proxy, which may serve other paths of the public host
	Prefixed bool   // that proxy has stripped a prefix of its own
	Root     bool   // it is for the accept's path itself
	Twin     uint32 // see twinDigest
}

// hintsOf examines a request only if it is for the accept's own path, or if the service changes paths.
func (s *site) hintsOf(req *session.Request, r *http1.Request) (hints LocationHints) {
	hints.Root = len(req.Below) == 0
	if hints.Root || s.accept.isMapped {
		hints.Twin = twinDigest(req.Below, r.RawQuery)
	}
	if s.accept.isMapped {
		hints.Proxied, hints.Prefixed = s.cameThroughProxy(req.Client, r), r.Count("X-Forwarded-Prefix") > 0
	}
	return hints
}

// cameThroughProxy reports whether r shows signs of an HTTP proxy. That proxy need not be trusted: a client that forges
// them changes only its own redirect.
func (s *site) cameThroughProxy(client session.Transport, r *http1.Request) bool {
	relayed := s.relayed(r)
	switch {
	case relayed && s.h.o.BehindProxies: // the relaying member has replaced the proxy's headers
		return true
	case !relayed && isFromTrustedProxy(client):
		return true
	case r.Minor == 0: // a bare proxy_pass of nginx adds no header, but speaks HTTP/1.0
		return true
	}
	return slices.ContainsFunc(r.Headers(), func(f http1.Field) bool {
		isFromMember := relayed && headers.InRelay.Replaces(f.Name)
		return headers.IsForwarding(f.Name) && !isFromMember || http1.IsOneOf(f.Name, "Via", "X-Real-IP")
	})
}

// isBackendPath reports whether the path of an ambiguous Location is the backend's. namesPublicHost tells the two kinds apart.
// A redirect that only adds or removes the trailing slash of the request always has the backend's path.
func (rw *rewriter) isBackendPath(path string, namesPublicHost bool, a *accept, hints LocationHints) bool {
	below, isBelow := strings.CutPrefix(path, rw.base)
	switch {
	case rw.locationPaths != mode.AutoPaths:
		return rw.locationPaths == mode.BackendPaths
	case a.root != a.path || rw.root != rw.base: // every release that takes paths without a trailing slash has mapped them
		return true
	case isBelow && hints.isTwin(below):
		return true
	}
	// A connect path other than / identifies the backend's paths, unless it restores what a proxy has stripped.
	return namesPublicHost && (!hints.Proxied || rw.base != "/" && !hints.Prefixed)
}
